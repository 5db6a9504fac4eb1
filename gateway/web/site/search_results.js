// What the search page and the suggestions share.

/** The API rejects a query that is too long, or has no letter or digit. @param {string} text */
export const isSearchable = text => /[A-Za-z\d\P{ASCII}]/u.test(text) && [...text].length <= 1000;

/** Word processors and web pages replace the hyphens of an ID such as CVE-2021-44228. @param {string} text */
export const withPlainHyphens = text => text.replace(/[\u2010-\u2015\u2212]/g, "-");

/** @param {Api.FoundImage} image */
export function imageName({package: name, tag, digest}) {
	return tag === null ? `${name}@${digest.slice(0, 19)}` : `${name}:${tag}`;
}

/** A digest opens its version without a tag, because tags can move. @param {Api.FoundImage} image */
export function imageAddress({html_url, tag, matched}) {
	return new URL(html_url).pathname + (tag === null || matched === "digest" ? "" : `?tag=${tag}`);
}
