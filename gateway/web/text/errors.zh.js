// The Chinese texts of site/errors.js. The messages are in JSON because message.c uses them too.
import shared from "./errors.zh.json";

/** Translated values of parameters, as NAME.VALUE. @type {Record<string, string>} */
export const values = {
	"role.read": "读取",
	"role.triage": "分类",
	"role.write": "写入",
	"role.maintain": "维护",
	"role.admin": "管理",
	"unit.1d": "天",
	"unit.1s": "秒",
	"visibility.private": "私有",
	"visibility.internal": "内部",
	"visibility.public": "公开",
};

/** The text of each message_code, in alphabetical order. @type {Record<string, string>} */
export const messages = shared;
