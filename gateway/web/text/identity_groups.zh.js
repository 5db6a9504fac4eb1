// The Chinese texts of site/identity_groups.js.
export const texts = {
	none: "身份提供商未报告任何用户组。",
	unknown: "身份提供商上次未提供用户组，因此角色没有更新。",
};
