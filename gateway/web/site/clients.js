// The configuration with which Docker, containerd and Podman pull through a cache. tests/clients/test_mirror.py runs
// the clients with it.
import {card, choice, command, el, fill, notice, t} from "./core.js";
import {chosenClient, clientSetup, codeBlock, loginSteps, pullCommand, registry, tokenLink} from "./commands";
import {texts} from "../text/clients";

const CONTAINERD_CA = "/etc/containerd/certs.d/packhouse-ca.crt";

/** @param {string} file @param {(string | false)[]} lines */
function configuration(file, ...lines) {
	return [el("p", null, el("code", null, file)), codeBlock(lines.filter(Boolean).join("\n"))];
}

/**
 * @param {string} org @param {string} url of the cached registry @param {string | undefined} visibility of new packages
 * @param {string[]} [hosts] for which the cache is the mirror, if the viewer can see them
 * @param {Api.Mirror[]} [mirrors] of the whole registry, if the viewer can list them
 */
export function cacheClients(org, url, visibility, hosts, mirrors) {
	const source = url.replace(/^https?:\/\//, ""),
		prefix = `${registry}/${org}`,
		hub = source === "docker.io",
		restricted = visibility !== "public";
	const mirrored = hosts?.length ? hosts : null,
		serverName = mirrors?.find(one => one.host === "docker.io" && one.organization === org)?.server_name;
	/** @param {string} file */
	const privateCa = file => location.protocol === "https:" && el("p", {class: "quiet"}, texts.privateCa, el("code", null, file));
	const logIn = (/** @type {string} */ client) => [clientSetup(client), restricted && loginSteps(client, "USERNAME", "read")];
	/** Offers no command if it would replace another organization's mirror. @param {string} host @param {string} text @param {string} options */
	const needsAdmin = (host, text, options) => {
		const other = mirrors?.find(one => one.host === host && one.organization !== org);
		return notice(
			mirrors ? "warning" : "",
			el("p", null, other ? texts.otherMirror(host, other.organization) : text, " ", mirrors && el("a", {href: "/admin/remotes"}, texts.manageMirrors)),
			mirrors && !other && command(`packhouse mirror set ${host} ${org}${options}`),
		);
	};
	/** @type {Record<string, () => any[]>} */
	const views = {
		name: () => [el("p", null, texts.byName(source)), logIn(chosenClient()),
			command(pullCommand(chosenClient(), `${prefix}/${hub ? "alpine:3" : "NAME:TAG"}`))],
		podman: () => [
			el("p", null, texts.unchangedNames(source)),
			configuration(
				`/etc/containers/registries.conf.d/${org}.conf`,
				"[[registry]]",
				`location = "${source}"`,
				`mirror = [{location = "${prefix}"${location.protocol === "http:" ? ", insecure = true" : ""}}]`,
			),
			logIn("podman"),
		],
	};
	// A mirror stands for a whole host, and dockerd uses mirrors only for Docker Hub.
	if (mirrored || !source.includes("/"))
		views.containerd = () => [
			el("p", null, texts.unchangedNames(mirrored?.join(", ") ?? source), texts.containerd),
			!mirrored && needsAdmin(source, hosts ? texts.needsMirror(source) : texts.onlyAsMirror(source), ""),
			configuration(
				"/etc/containerd/certs.d/_default/hosts.toml",
				`[host."${location.origin}"]`,
				`  capabilities = ["pull", "resolve"]`,
				restricted && `  header = {authorization = "Bearer TOKEN"}`,
				location.protocol === "https:" && `  # ca = "${CONTAINERD_CA}"`,
			),
			restricted && el("p", {class: "quiet"}, texts.replaceToken, tokenLink("read")),
			location.protocol === "https:" && el("p", {class: "quiet"}, texts.containerdCa),
		];
	if (hub || mirrored?.includes("docker.io"))
		views.dockerd = () => [
			el("p", null, texts.unchangedNames("docker.io"), texts.dockerd),
			restricted && notice("warning", texts.needsPublic),
			!serverName && needsAdmin("docker.io", mirrors ? texts.needsServerName : texts.askServerName, " --server-name SERVER_NAME"),
			configuration("/etc/docker/daemon.json", `{"registry-mirrors": ["${location.protocol}//${serverName ?? "SERVER_NAME"}"]}`),
			privateCa(`/etc/docker/certs.d/${serverName ?? "SERVER_NAME"}/ca.crt`),
		];
	const output = el("div", {class: "tidy"});
	const draw = (/** @type {string} */ client) => fill(output, views[client](), client !== "name" && el("p", {class: "quiet"}, texts.fallback));
	draw("name");
	return card(texts.title, output, choice(t.client, Object.keys(views).map(client => [client, texts.clients[client]]), "name", draw));
}
