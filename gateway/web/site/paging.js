// For lists that have no links to further pages: they either read all pages, or say that they are incomplete.
import {api, el} from "./core.js";
import {texts} from "../text/paging";

/** The items of all numbered pages. @param {string} path with a query @param {typeof api} [call] */
export async function allPages(path, call = api) {
	const {data, last} = await call(path);
	for (let page = 2; page <= last; page++) data.push(...(await call(`${path}&page=${page}`)).data);
	return /** @type {any[]} */ (data);
}

/** @param {{data: unknown[], next: string | null}} page the first one of a list with cursors, newest first */
export function firstPageNote({data, next}) {
	return next !== null && el("p", {class: "quiet"}, texts.onlyNewest(data.length));
}
