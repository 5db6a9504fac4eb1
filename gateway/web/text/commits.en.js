// The English texts of site/commits.js.

export const commits = {
	commit: "Commit",
	same: "Both were built from the commit ",
	range: "Commits: ",
	compare: "Compare the source code",
};
