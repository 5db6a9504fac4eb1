// Reads the blobs of a package: the listing of a tar layer as a stream, and single files.
import {ApiError, errorFromResponse, t} from "./core.js";
import {faults} from "../text/layer";

/** @typedef {Api.VersionContents["layers"][0]} Layer */
/** @typedef {Required<Api.LayerLine>} Line */

const TEXT_BYTES = 512000;
const TURN_MS = 20;

/** The URL of a blob, or of an entry in it. @param {string} path @param {string} digest @param {number} [index] */
export function blobUrl(path, digest, index) {
	return `/api/v3/${path}/blobs/${digest}${index === undefined ? "" : `/files/${index}`}`;
}

/** @param {string} url @param {AbortSignal} [signal] */
async function request(url, signal) {
	const response = await fetch(url, {signal}).catch(() => null);
	if (response === null) throw new ApiError(t.offline, 0);
	if (response.ok) return response;
	throw await errorFromResponse(response, await response.json().catch(() => null));
}

/**
 * Returns the text of a file, or null if the file is large or binary.
 * @param {string} url @param {number} [bytes] the file's size, if known @param {AbortSignal} [signal]
 */
export async function readText(url, bytes = 0, signal = undefined) {
	if (bytes > TEXT_BYTES) return null;
	const response = await request(url, signal);
	if (Number(response.headers.get("Content-Length")) > TEXT_BYTES) {
		await response.body?.cancel();
		return null;
	}
	const text = await response.text().catch(() => {
		throw new ApiError(faults.incomplete, 0);
	});
	return text.includes("\0") ? null : text;
}

/** Removes case, accents and differences of Unicode form, for filters. @param {string} text */
export function foldText(text) {
	return text.normalize("NFKD").replace(/[\u0300-\u036f]/g, "").toLowerCase();
}

/** Decodes a percent-encoded file name. Unless it is UTF-8, its bytes become \xNN. @param {string} name */
function decodeName(name) {
	try {
		return decodeURIComponent(name);
	} catch {
		return decodeURIComponent(name.replace(/%([89a-f].|5c)/gi, "\\x$1"));
	}
}

/** Parses a line, and keeps paths distinct that are not UTF-8. @param {string} text @returns {Line} */
function parseLine(text) {
	const line = JSON.parse(text);
	for (const file of [line, line.before, line.after]) {
		if (file?.encoded_path) file.path = file.encoded_path.replace(/[^/]+/g, decodeName);
		if (file?.encoded_link) file.link = file.encoded_link.replace(/[^/]+/g, decodeName);
	}
	return line;
}

/**
 * Calls `visit` for each line of a stream of JSON objects, and returns the line that ends it. Throws an ApiError if the
 * stream is incomplete.
 * @param {string} url @param {(line: any) => void} visit @param {AbortSignal} [signal] @returns {Promise<any>}
 */
export async function readLines(url, visit, signal) {
	const response = await request(url, signal);
	const reader = /** @type {ReadableStream} */ (response.body).pipeThrough(new TextDecoderStream()).getReader();
	let rest = "",
		turn = performance.now();
	try {
		for (;;) {
			const {value} = await reader.read().catch(() => ({value: undefined}));
			if (value === undefined) throw new ApiError(faults.interrupted, 0);
			const lines = (rest + value).split("\n");
			rest = lines.pop() ?? "";
			for (const text of lines) {
				const line = parseLine(text);
				if (line.type === "error") throw new ApiError(faults[line.code] ?? line.message, 422);
				if (line.type === "end") return await reader.read().then(() => line, () => line); // lets the response finish
				visit(line);
				// Buffered data arrives without a pause, so let the page render. Hidden tabs delay timers.
				if (performance.now() - turn > TURN_MS && !document.hidden) {
					await new Promise(resolve => setTimeout(resolve));
					turn = performance.now();
				}
			}
		}
	} finally {
		reader.cancel().catch(() => null);
	}
}

/**
 * Calls `visit` for each entry and each progress line of a layer.
 * @param {string} path @param {Layer} layer @param {(line: Line) => void} visit @param {AbortSignal} [signal]
 */
export function readLayer(path, layer, visit, signal) {
	return readLines(`${blobUrl(path, layer.digest)}/files`, visit, signal).catch(error => {
		throw layer.foreign && error.status === 404 ? new ApiError(faults.foreign, 422) : error;
	});
}
