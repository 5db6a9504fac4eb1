// "Use this image": the pull command and snippets for a Dockerfile, Compose and Kubernetes.
import {card, command, el, t} from "./core.js";
import {
	chosenClient, clientChoice, clientSetup, codeBlock, commandLine, loginSteps, pullCommand, registry, tokenLink,
} from "./commands";
import {releaseTag} from "./listing";
import {snippets} from "../text/snippets";

const SECRET = "packhouse-pull";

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
	const repository = `${registry}/${full}`,
		image = `${repository}:${tag}`;
	// A DNS label, quoted if YAML would read it as a number, a date or a boolean.
	const label = full.replace(/.*\//, "").replace(/[._]+/g, "-").slice(0, 63).replace(/-+$/, "");
	const name = /^(\d|(y|n|yes|no|on|off|true|false|null)$)/.test(label) ? `"${label}"` : label;
	const secret = `kubectl create secret docker-registry ${SECRET} --docker-server=${registry} --docker-username=${login} --docker-password="$TOKEN"`;
	const use = (/** @type {import("./core.js").Child} */ snippet) => el("div", {class: "pull"}, snippet);
	const pull = (/** @type {string} */ client) =>
		[!releaseTag([tag]) && command(pullCommand(client, `${repository}@${digest}`)), command(pullCommand(client, image))];
	/** @param {string} client @param {import("./core.js").Child} [snippet] */
	const steps = (client, snippet = pull(client)) => [
		use(snippet),
		clientSetup(client),
		restricted &&
			el("details", {class: "setup"}, el("summary", null, snippets.logIn), loginSteps(client, login, "read")),
	];
	/** @type {Record<string, () => any>} */
	const views = {
		docker: () => steps("docker"),
		podman: () => steps("podman"),
		skopeo: () => steps("skopeo"),
		containerd: () => [
			use(command(commandLine("ctr image pull", restricted ? `--user ${login} ${image}` : image))),
			restricted && el("p", null, snippets.ctrPassword, " ", tokenLink("read")),
		],
		reference: () => use(command(image)),
		digest: () => steps(chosenClient(), command(pullCommand(chosenClient(), `${repository}@${digest}`))),
		dockerfile: () => steps("docker", command(`FROM ${image}@${digest}`)),
		compose: () => steps("docker", codeBlock(`services:\n  ${name}:\n    image: ${image}`)),
		kubernetes: () => [
			restricted && [el("p", null, snippets.secret, " ", tokenLink("read")), command(secret)],
			use(codeBlock(deployment(name, image, restricted))),
		],
	};
	const [select, output] = clientChoice(client => views[client](), Object.keys(views), {
		reference: t.referenceOnly,
		digest: t.byDigest,
		dockerfile: "Dockerfile",
		compose: "Compose",
		kubernetes: "Kubernetes",
	});
	return card(snippets.title, [warning, output], select);
}
