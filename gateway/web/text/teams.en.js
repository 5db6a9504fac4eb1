// The English texts of site/teams.js.
export const texts = {
	add: "New team",
	create: "Create team",
	name: "Name",
	about: "Description",
	seen: "Team visibility",
	privacy: {closed: "Visible to all organization members", secret: "Secret: visible only to team members and owners"},
	parent: "Parent team (optional)",
	parentWhy: "Members of this team inherit the permissions of the parent team.",
	team: "Team",
	below: (/** @type {string} */ name) => `Parent team: ${name}`,
	secret: "Secret team",
	find: "Search teams",
	none: "No teams yet",
	noneWhy:
		"Use teams to give a group of members access to repositories and packages. New team members get that access immediately.",
	nothing: (/** @type {string} */ part) => `No teams match “${part}”`,
	slug: "Slug",
	slugWhy: "Optional. Identifies the team in URLs and commands, such as backend. By default, it is generated.",
	taken: "Another team has this name, or the slug generated from it.",
};
