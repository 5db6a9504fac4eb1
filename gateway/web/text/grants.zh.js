// The Chinese texts of site/grants.js.

/** @param {string} name @param {string} role */
export const alreadyThere = (name, role) => `未做更改：${name} 已添加，角色为“${role}”。`;
