// /admin/settings: the effective settings of all running processes, with the differences first.
import {admin, adminPage} from "./admin";
import {badge, el, notice, t, table} from "./core.js";
import {texts} from "../text/admin_settings";

adminPage(async () => {
	/** @type {Api.EffectiveSettings} */
	const {processes, differences} = (await admin("manage/v1/settings")).data;
	const running = processes
		.filter(({state}) => state !== "silent")
		.map(one => (one.kind === "keeper" || one.name === one.kind ? {...one, name: `${one.kind}@${one.host}`} : one));
	const names = (/** @type {typeof running} */ list) => list.map(({name}) => name).join(", ");
	const row = (/** @type {string} */ key) => {
		const values = [...new Set(running.flatMap(({settings}) => settings?.[key] ?? []))];
		const users = (/** @type {string} */ value) => names(running.filter(one => one.settings?.[key] === value));
		const cells = values.map(value => [
			value === "" ? el("span", {class: "quiet"}, texts.empty) : el("code", null, value),
			values.length > 1 && el("span", {class: "detail"}, users(value)),
		]);
		const mark = differences.includes(key) && [" ", badge(texts.differs, "warning")];
		return el("tr", null, el("td", null, key, mark), el("td", {class: "wide"}, cells.flat()));
	};
	const keys = new Set([...differences, ...running.flatMap(({settings}) => Object.keys(settings ?? {})).sort()]);
	const unreported = names(running.filter(({settings}) => settings === null));
	return [
		el("p", {class: "quiet"}, texts.why),
		unreported !== "" && notice("warning", texts.unreported(unreported)),
		table([t.name, texts.value], [...keys].map(row)),
	];
});
