// "Use this image": the pull command and snippets for a Dockerfile, Compose and Kubernetes.
import {card, choice, command, copyButton, el, fill, t} from "./core.js";

const CLIENT = "packhouse-client";
const SECRET = "packhouse-pull";

/** @param {string} text */
function codeBlock(text) {
	return el("div", {class: "snippet"}, el("pre", {tabindex: "0"}, text), copyButton(text, snippets.copy));
}

/** @param {string} name @param {string} image @param {boolean} restricted */
function deployment(name, image, restricted) {
	return `apiVersion: apps/v1
kind: Deployment
metadata:
  name: ${name}
spec:
  selector:
    matchLabels:
      app: ${name}
  template:
    metadata:
      labels:
        app: ${name}
    spec:
      containers:
        - name: ${name}
          image: ${image}${restricted ? `\n      imagePullSecrets:\n        - name: ${SECRET}` : ""}`;
}

/**
 * @param {string} full OWNER/NAME @param {string} tag @param {string} digest
 * @param {boolean} restricted whether a pull needs a token @param {string} [login] the viewer
 * @param {import("./core.js").Child} [warning] why the commands would fail
 */
export function useImageCard(full, tag, digest, restricted, login = "USERNAME", warning = null) {
	const repository = `${location.host}/${full}`,
		image = `${repository}:${tag}`;
	// A DNS label, quoted if YAML would read it as a number, a date or a boolean.
	const label = full.replace(/.*\//, "").replace(/[._]+/g, "-").slice(0, 63).replace(/-+$/, "");
	const name = /^(\d|(y|n|yes|no|on|off|true|false|null)$)/.test(label) ? `"${label}"` : label;
	const secret = `kubectl create secret docker-registry ${SECRET} --docker-server=${location.host} --docker-username=${login} --docker-password="$TOKEN"`;
	const ctrOptions = `${location.protocol === "http:" ? "--plain-http " : ""}${restricted ? `--user ${login} ` : ""}`;
	/** @type {Record<string, [string, () => any]>} */
	const views = {
		docker: ["docker", () => command(`docker pull ${image}`)],
		podman: ["podman", () => command(`podman pull ${image}`)],
		containerd: ["containerd", () => command(`ctr image pull ${ctrOptions}${image}`)],
		reference: [t.referenceOnly, () => command(image)],
		digest: [t.byDigest, () => command(`docker pull ${repository}@${digest}`)],
		dockerfile: ["Dockerfile", () => command(`FROM ${image}@${digest}`)],
		compose: ["Compose", () => codeBlock(`services:\n  ${name}:\n    image: ${image}`)],
		kubernetes: ["Kubernetes", () => codeBlock(deployment(name, image, restricted))],
	};
	const output = el("div", {class: "output"}),
		hint = el("div", {class: "quiet hint"});
	const draw = (/** @type {string} */ client) => {
		const token = el("a", {href: "/settings/tokens/new?scopes=read:packages"}, t.makeToken);
		const signIn = `${client === "podman" ? client : "docker"} login ${location.host}`;
		fill(output, views[client][1]());
		if (client === "kubernetes") fill(hint, el("p", null, snippets.secret, " ", token), command(secret));
		else if (client === "containerd") fill(hint, snippets.ctrPassword, " ", token);
		else fill(hint, t.firstLogIn, el("code", null, signIn), " ", token);
	};
	const stored = localStorage.getItem(CLIENT) ?? "";
	const first = Object.hasOwn(views, stored) ? stored : "docker";
	const select = choice(t.client, Object.entries(views).map(([key, [text]]) => [key, text]), first, client => {
		localStorage.setItem(CLIENT, client);
		draw(client);
	});
	draw(first);
	return card(snippets.title, [warning, el("div", {class: "pull"}, select, output), restricted && hint]);
}
