// /help: usage instructions, with the registry's address and the viewer's username filled into each command. The
// documentation_url of some API errors points to #status-NUMBER on this page.
import {api, command, count, el, followHash, page, size, t} from "./core.js";
import {
	clientChoice, clientSetup, commandLine, loginCommand, loginSteps, multiPlatformCommands, pullCommand, pushCommands,
	registry,
} from "./commands";
import {help} from "../text/help";

/** `code` and [words](address) become elements. @param {string} text */
function rich(text) {
	return text.split(/(`[^`]+`|\[[^\]]+\]\([^)]+\))/).map(piece => {
		const link = /^\[(.+)\]\((.+)\)$/.exec(piece);
		if (link) return el("a", {href: link[2]}, link[1]);
		return piece.startsWith("`") ? el("code", null, piece.slice(1, -1)) : piece;
	});
}

/**
 * A definition list. Each row has a term, its description and an optional anchor.
 * @param {[any, any, string?][]} rows
 */
function facts(rows) {
	return el(
		"dl",
		{class: "facts"},
		rows.map(([key, value, id]) => el("div", {id}, el("dt", null, key), el("dd", null, value))),
	);
}

/** @param {[string, string][]} rows */
const messages = rows => facts(rows.map(([message, text]) => [el("code", null, message), rich(text)]));

/** @param {any} limits */
function limitsInForce(limits) {
	/** @param {number | null} rate */
	const perMinute = rate => (rate === null ? help.anyNumber : help.perMinute(count(rate)));
	return facts([
		[help.layer, size(limits.layer_bytes)],
		[help.manifest, size(limits.manifest_bytes)],
		[help.requests, perMinute(limits.account_requests_per_minute)],
		[help.requestsWithoutAccount, perMinute(limits.address_requests_per_minute)],
		[help.packagesAndTags, help.anyNumber],
	]);
}

/** A page cannot tell who signed the certificate, so the reader decides whether this applies. @param {string} client */
function privateCaSetup(client) {
	if (location.protocol !== "https:") return null;
	const install = (/** @type {string} */ base) => `install -D -m 644 ca.crt ${base}/certs.d/${registry}/ca.crt`;
	const trust = {
		docker: `sudo ${install("/etc/docker")}`,
		podman: install("~/.config/containers"),
		skopeo: install("~/.config/containers"),
	}[client];
	return el(
		"details",
		{class: "setup", id: "private-ca"},
		el("summary", null, help.privateCa),
		el("p", null, help.privateCaHow),
		command(trust ?? 'export SSL_CERT_FILE="$PWD/ca.crt"'),
		el("p", null, help.loginCa),
	);
}

/** @typedef {[id: string, title: string, content: any[]]} Section */

/** @param {string} client @param {string} login @returns {Section[]} */
function clientSections(client, login) {
	const pull =
		client === "helm"
			? commandLine("helm pull", `oci://${registry}/${login}/hello-chart --version 0.1.0`)
			: pullCommand(client, `${registry}/${login}/hello:1`);
	const script = [
		el("p", null, rich(help.logInScript)),
		command(`echo "$TOKEN" | ${loginCommand(client, login)} --password-stdin`),
	];
	const setup = clientSetup(client) ?? privateCaSetup(client);
	const push = pushCommands(client, login, "hello").map(line => command(line));
	const multiPlatform = client !== "helm" && el("details", {id: "multi-platform"}, el("summary", null, help.multiPlatform),
		el("p", null, rich(client === "skopeo" ? help.multiPlatformCopy : help.multiPlatformBuild)),
		multiPlatformCommands(client, `${registry}/${login}/hello:2`).map(line => command(line)));
	return [
		["log-in", help.logIn, [setup, loginSteps(client, login, "write"), script]],
		["push", help.push, [el("p", null, help.pushHow), push, el("p", null, help.pushWho), multiPlatform]],
		["pull", help.pull, [command(pull)]],
	];
}

/** @param {any} limits @returns {Section[]} */
function referenceSections(limits) {
	return [
		["manual", t.manual, [facts(help.topics.map(([id, title, text]) => [title, rich(text), id]))]],
		["limits", help.limits, [limitsInForce(limits)]],
		[
			"errors",
			help.errors,
			[
				el("p", null, rich(help.errorsHow)),
				messages(help.errorList),
				el("h3", null, help.api),
				facts(
					help.statusList.map(([status, text]) => [
						el("strong", null, status),
						rich(text),
						`status-${status}`,
					]),
				),
			],
		],
	];
}

/** @param {Section} section */
const drawSection = ([id, title, content]) => el("section", {id}, el("h2", null, title), content);

page(help.title, async ({user, read_only_reason: reason}) => {
	const {data} = await api("meta");
	const login = user?.login ?? "USERNAME";
	const reference = referenceSections(data.limits);
	const acceptsPushes = reason?.message_code !== "read_only_site";
	/** @param {string} client */
	const sections = client => clientSections(client, login).filter(([id]) => acceptsPushes || id !== "push");
	const all = [...sections("docker"), ...reference];
	const [select, steps] = clientChoice(client => sections(client).map(drawSection));
	return [
		el("div", {class: "title"}, el("h1", null, help.title)),
		el(
			"div",
			{class: "columns help"},
			el("div", null, el("p", null, el("label", null, t.client, " ", select)), steps, reference.map(drawSection)),
			el(
				"nav",
				{"aria-label": help.onThisPage},
				all.map(([id, title]) => el("a", {href: `#${id}`}, title)),
				el("p", {class: "quiet"}, `Packhouse ${data.installed_version}`),
			),
		),
	];
}).then(() => followHash(id => (id.startsWith("status-") ? "errors" : id)));
