// The Chinese texts of site/account_state.js.

/** @type {Record<string, [text: string, why: string]>} */
export const stateTexts = {
	administrator: ["已停用", "站点管理员已停用该用户。"],
	directory: ["已被目录停用", "该用户在目录中已被禁用或移除。"],
	provider_refused: ["已被身份提供商阻止", "身份提供商拒绝了该用户，其令牌在下次登录前无法使用。"],
	sign_in_ended: ["已阻止：登录已过期", "该用户再次通过身份提供商登录前，其令牌无法使用。"],
	sign_in_due: ["须尽快登录", "该用户如不通过身份提供商重新登录，将被阻止访问。"],
	not_verified: ["未经核验", "没有身份提供商核验该用户，其离职后仍可访问。"],
};
