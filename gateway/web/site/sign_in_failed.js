// The page for an error of a sign-in through an identity provider. The gateway puts the message in the page's head.
import {el, page} from "./core.js";
import {texts} from "../text/sign_in_failed";

const {content, dataset} = /** @type {HTMLMetaElement} */ (document.querySelector("meta[name=message]"));

/**
 * A message can quote a provider, so only this registry's sign-in URLs become links.
 * @param {string} word
 */
function linked(word) {
	if (!word.startsWith(`${dataset.base}/login/`)) return word;
	if (!word.startsWith(`${dataset.base}/login/oidc/github`)) return el("a", {href: word}, word);
	return el("a", {href: word}, word.endsWith("=link") ? texts.linkPage : texts.newPage);
}

page(texts.title, async () => el("div", {class: "empty"},
	el("h1", null, texts.title),
	el("p", null, content.split(/(https?:\/\/[!-~]+)/).map(linked)),
	el("a", {class: "button main", href: "/login"}, texts.back)));
