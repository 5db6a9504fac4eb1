// The file tree of an image. Applies the entries of layers in order, as the OCI image specification describes.

/**
 * `layer` is the last layer that wrote the file, or anything in the directory. `content` locates a file's bytes.
 * @typedef {{name: string, parent: Item | null, layer: number, children?: Map<string, Item>,
 *   entry?: import("./layer.js").Line, content?: {layer: number, index: number, size: number}, cleared?: number}} Item
 */

export const WHITEOUT = ".wh.";
export const OPAQUE = ".wh..wh..opq";

/** Splits a path into names. As in a root directory, ".." cannot leave the tree. @param {string} path */
function namesOf(path) {
	const names = [];
	for (const name of path.split("/")) {
		if (name === "..") names.pop();
		else if (name !== "" && name !== ".") names.push(name);
	}
	return names;
}

/** @param {Item} root @param {string} path */
export function findItem(root, path) {
	return namesOf(path).reduce((/** @type {Item | undefined} */ item, name) => item?.children?.get(name), root);
}

/** @param {Item} item @returns {string} */
export function pathOf(item) {
	return item.parent === null ? "" : `${pathOf(item.parent)}/${item.name}`;
}

/** Visits everything below a directory. @param {Item} directory @param {(item: Item) => void} visit */
export function walk(directory, visit) {
	for (const item of directory.children?.values() ?? []) {
		visit(item);
		if (item.children) walk(item, visit);
	}
}

/**
 * Removes what lower layers put at `item`. A whiteout never hides its own layer.
 * @param {Item} item @param {number} layer
 */
function hide(item, layer) {
	if (item.layer < layer) item.parent?.children?.delete(item.name);
	else if (item.cleared !== layer) item.children?.forEach(child => hide(child, layer));
	item.cleared = layer;
}

/**
 * Adds an entry, and returns the number of items created. Without `merge`, whiteouts are added like files.
 * @param {Item} root @param {import("./layer.js").Line} entry @param {number} layer @param {boolean} merge
 */
export function addEntry(root, entry, layer, merge) {
	const names = namesOf(entry.path),
		last = names.pop();
	let created = 0,
		parent = root;
	/** @param {string} name @param {boolean} directory */
	const put = (name, directory) => {
		let item = parent.children?.get(name);
		if (!directory || !item?.children) {
			item = {name, parent, layer, children: directory ? new Map() : undefined};
			parent.children?.set(name, item);
			created++;
		}
		item.layer = layer;
		return item;
	};
	if (last === undefined) return 0;
	root.layer = layer;
	for (const name of names) parent = put(name, true);
	if (merge && last.startsWith(WHITEOUT)) {
		const hidden = last === OPAQUE ? parent : parent.children?.get(last.slice(WHITEOUT.length));
		if (hidden) hide(hidden, layer);
		return created;
	}
	const linked = entry.type === "hardlink" ? findItem(root, entry.link ?? "")?.content : undefined;
	const item = put(last, entry.type === "directory");
	item.entry = entry;
	item.content = entry.type === "file" ? {layer, index: entry.index, size: entry.size} : linked;
	return created;
}
