// The English texts of site/warning.js.
const texts = {
	problems: {
		no_storage: "The registry has no storage yet.",
		lost_layers: "Some layers are lost.",
		unreachable_disks: "At least one disk is unreachable.",
		low_space: "A disk is full or nearly full.",
		other: "The registry needs attention.",
	},
	open: "View the problems",
};
