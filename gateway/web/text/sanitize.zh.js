// The Chinese texts of site/sanitize.js.

export const sanitize = {
	task: "任务",
	image: "图片",
};
