// The English texts of site/grants.js.

/** @param {string} name @param {string} role */
export const alreadyThere = (name, role) => `Nothing was changed: ${name} has already been added, with the role ${role}.`;
