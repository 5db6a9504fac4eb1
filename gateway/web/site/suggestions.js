// The suggestions below the search field in the header, as an ARIA combobox. Loaded when the field gets the focus.
import {accountAddress, api, el, fill} from "./core.js";
import {imageAddress, imageName, isSearchable} from "./search_results";
import {suggestions} from "../text/suggestions";

const ROWS = 5; // of each kind

/** Returns the name, kind and address of each suggestion. @param {string} text @returns {Promise<string[][]>} */
async function load(text) {
	if (!isSearchable(text)) return [];
	// `anonymous` keeps the sign-in dialog closed while the user is typing.
	const {data} = await api(`search?${new URLSearchParams({q: text, per_page: String(ROWS)})}`, {anonymous: true});
	/** @type {Api.SearchResults} */
	const {images = [], deleted_images = [], packages, accounts} = data;
	return [
		...images.map(one => [imageName(one), suggestions[one.matched], imageAddress(one)]),
		...deleted_images.map(one => [imageName(one), suggestions.deleted, imageAddress(one)]),
		...packages.map(one => [`${one.owner.login}/${one.name}`, suggestions.package, new URL(one.html_url).pathname]),
		...accounts.slice(0, ROWS).map(one => [one.login, suggestions.account, accountAddress(one.login)]),
	];
}

/** @param {HTMLInputElement} field */
export function suggest(field) {
	if (field.hasAttribute("role")) return;
	const list = el("div", {id: "search-found", role: "listbox", "aria-label": suggestions.title});
	let timer = 0, request = 0, chosen = -1;
	const choose = (/** @type {number} */ index) => {
		chosen = index;
		[...list.children].forEach((one, at) => one.setAttribute("aria-selected", String(at === index)));
		if (index < 0) field.removeAttribute("aria-activedescendant");
		else field.setAttribute("aria-activedescendant", `search-found-${index}`);
		list.children[index]?.scrollIntoView({block: "nearest"});
	};
	const show = (/** @type {string[][]} */ rows) => {
		fill(list, rows.map(([name, kind, href], at) =>
			el("a", {id: `search-found-${at}`, role: "option", tabindex: "-1", href},
				el("span", null, name), " ", el("span", {class: "quiet"}, kind))));
		list.hidden = rows.length === 0;
		field.setAttribute("aria-expanded", String(rows.length > 0));
		choose(-1);
	};
	const cancel = () => {
		clearTimeout(timer);
		return ++request;
	};
	const close = () => {
		cancel();
		show([]);
	};
	const update = (/** @type {Partial<InputEvent>} */ {isComposing} = {}) => {
		const mine = cancel();
		choose(-1);
		if (isComposing) return;
		timer = Number(setTimeout(async () => {
			const rows = await load(field.value.trim()).catch(() => []);
			if (mine === request) show(rows);
		}, 150));
	};
	field.addEventListener("keydown", event => {
		const step = {ArrowDown: 1, ArrowUp: -1}[event.key], places = list.children.length + 1;
		if (event.isComposing) return;
		if (step && list.hidden) update();
		else if (step) choose(((chosen + 1 + step + places) % places) - 1);
		else if (event.key === "Enter" && chosen >= 0) list.children[chosen].click();
		else if (event.key === "Escape" && !list.hidden) close();
		else return;
		event.preventDefault();
	});
	field.addEventListener("input", event => update(event));
	field.addEventListener("compositionend", () => update());
	field.addEventListener("blur", close);
	list.addEventListener("mousedown", (/** @type {Event} */ event) => event.preventDefault()); // keeps the focus
	field.setAttribute("role", "combobox");
	field.setAttribute("aria-autocomplete", "list");
	field.setAttribute("aria-controls", list.id);
	field.after(list);
	close();
	if (field === document.activeElement && field.value !== field.defaultValue) update();
}
