// The commands of registry clients, with the options and the configuration that this registry's address requires.
import {choice, command, copyButton, el, fill, manualLink, t} from "./core.js";
import {texts} from "../text/commands";

/** @typedef {import("./core.js").Child} Child */

const PLAIN = location.protocol === "http:";
const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])$/.test(location.hostname);
const CHOSEN = "packhouse-client";
const CHOSEN_PULLER = "packhouse-pull-client"; // outlasts the choice of a snippet, such as Compose
const PULLERS = ["docker", "podman", "skopeo"];
const SETUP_OPEN = "packhouse-client-setup";

/** The host in image names. Clients take a name without a dot or a port for a user of Docker Hub. */
export const registry = /[.:]|^localhost$/.test(location.host) ? location.host : `${location.host}:${PLAIN ? 80 : 443}`;

/** @type {Record<string, string>} */
const HTTP_OPTIONS = {
	podman: "--tls-verify=false",
	skopeo: "--tls-verify=false",
	helm: "--plain-http",
	oras: "--plain-http",
	modctl: "--plain-http",
	kit: "--plain-http",
	ctr: "--plain-http",
	cosign: "--allow-http-registry",
	notation: "--insecure-registry",
};

/**
 * A command line that contacts the registry.
 * @param {string} start the program and its subcommand @param {string} operands @param {string} [option] for plain HTTP
 */
export function commandLine(start, operands, option = HTTP_OPTIONS[start.split(" ")[0]]) {
	const assumesHttp = start.startsWith("oras ") && location.hostname === "localhost";
	return [start, PLAIN ? option : assumesHttp && `${option}=false`, operands].filter(Boolean).join(" ");
}

/** Text for a file, with a button that copies it. @param {string} text */
export function codeBlock(text) {
	return el("div", {class: "snippet"}, el("pre", {tabindex: "0"}, text), copyButton(text, texts.copy));
}

/** What a client needs before it can connect over plain HTTP, or null. @param {string} client */
export function clientSetup(client) {
	if (!PLAIN || client !== "docker" || LOOPBACK) return null;
	const toggle = (/** @type {any} */ {target}) => localStorage.setItem(SETUP_OPEN, target.open);
	return el(
		"details",
		{class: "setup", open: localStorage.getItem(SETUP_OPEN) !== "false", toggle},
		el("summary", null, texts.http),
		el("p", null, texts.httpHow),
		codeBlock(`{"insecure-registries": ["${registry}"]}`),
		command("sudo systemctl reload docker"),
	);
}

/** The command prompts for a token, unless --password-stdin is appended. @param {string} client @param {string} login */
export function loginCommand(client, login) {
	return commandLine(client === "helm" ? "helm registry login" : `${client} login`, `${registry} -u ${login}`);
}

/** A link to the form for a token. It opens a new tab, so the commands stay visible. @param {"read" | "write"} access */
export function tokenLink(access) {
	return el("a", {href: `/settings/tokens/new?scopes=${access}:packages`, target: "_blank"}, t.makeToken);
}

/** Both ways to log in. @param {string} client @param {string} login @param {"read" | "write"} access */
export function loginSteps(client, login, access) {
	const withBrowser = el("code", null, `packhouse login ${PLAIN ? location.origin : registry}`);
	const install = manualLink("command-line.md#installing-the-client", texts.install);
	const certificate = el("a", {href: "/help#log-in"}, texts.certificate);
	return [
		el("p", null, texts.logIn, tokenLink(access)),
		command(loginCommand(client, login)),
		el("p", {class: "quiet"}, texts.withBrowser, withBrowser, " · ", install, !PLAIN && [" · ", certificate]),
	];
}

/**
 * @param {string} client docker, podman or skopeo @param {string} image with its host, and a tag or digest
 * @param {Partial<Api.VersionPlatform>} [platform] selects one image of an index
 */
export function pullCommand(client, image, {os, architecture, variant} = {}) {
	if (client !== "skopeo") {
		const option = os ? `--platform ${[os, architecture, variant].filter(Boolean).join("/")} ` : "";
		return commandLine(`${client} pull`, option + image);
	}
	const name = image.replace(/.*\//, "").replace(/[:@].*/, "");
	const options = Object.entries({os, arch: architecture, variant})
		.map(([key, value]) => (value ? `--override-${key} ${value} ` : "")).join("");
	return commandLine("skopeo copy", `${options}docker://${image} oci-archive:${name}.tar`, "--src-tls-verify=false");
}

/**
 * Commands that push an image for two platforms. skopeo copies one, and the others build the current directory.
 * @param {string} client docker, podman or skopeo @param {string} image with its host and tag
 */
export function multiPlatformCommands(client, image) {
	const platforms = "--platform linux/amd64,linux/arm64";
	if (client === "docker") return [`docker buildx build ${platforms} --tag ${image} --push .`];
	if (client === "skopeo")
		return [commandLine("skopeo copy", `--all docker://SOURCE docker://${image}`, "--dest-tls-verify=false")];
	return [`podman build ${platforms} --manifest ${image} .`, commandLine("podman manifest push", `--all ${image}`)];
}

/**
 * Commands that create and push the empty image NAME:1, or the chart NAME-chart. They need no other registry.
 * @param {string} client @param {string} owner @param {string} name
 */
export function pushCommands(client, owner, name) {
	const image = `${registry}/${owner}/${name}:1`;
	if (client === "helm")
		return [
			`helm create ${name}-chart && helm package ${name}-chart`,
			commandLine("helm push", `${name}-chart-0.1.0.tgz oci://${registry}/${owner}`),
		];
	if (client === "skopeo")
		return [
			"tar -czf empty.tgz -T /dev/null",
			commandLine("skopeo copy", `tarball:empty.tgz docker://${image}`, "--dest-tls-verify=false"),
		];
	return [`tar -cf - -T /dev/null | ${client} import - ${image}`, commandLine(`${client} push`, image)];
}

/** The client that the user last selected, if it is in the list, or else the first one. */
export function chosenClient(clients = PULLERS) {
	const chosen = [CHOSEN, CHOSEN_PULLER].map(key => localStorage.getItem(key) ?? "");
	return chosen.find(client => clients.includes(client)) ?? clients[0];
}

/**
 * Returns a menu of clients, and an element with `draw`'s result for the selected one. Pages share the selection.
 * @param {(client: string) => Child} draw @param {string[]} [clients] @param {Record<string, string>} [labels]
 * @returns {HTMLElement[]}
 */
export function clientChoice(draw, clients = ["docker", "podman", "skopeo", "helm"], labels = {}) {
	const first = chosenClient(clients);
	const output = el("div", {class: "commands"}, draw(first));
	const select = choice(t.client, clients.map(client => [client, labels[client] ?? client]), first, client => {
		localStorage.setItem(CHOSEN, client);
		if (PULLERS.includes(client)) localStorage.setItem(CHOSEN_PULLER, client);
		fill(output, draw(client));
	});
	return [select, output];
}
