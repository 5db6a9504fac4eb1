// The form that lets GitHub Actions or GitLab CI jobs log in: it writes an issuer's rules and shows the workflow file.
import {choice, copyButton, el, field, notice, showDialog, t} from "./core.js";

/** @typedef {{registry: string, audience: string, image: string, branch: string}} Job */

/** A JSON string is also a YAML string. */
const quote = JSON.stringify;

const PLATFORMS = {
	github: {
		name: "GitHub Actions",
		issuer: "https://token.actions.githubusercontent.com",
		claims: {id: "repository_owner_id", path: "repository", ref: "ref"},
		file: ".github/workflows/push.yml",
		workflow: (/** @type {Job} */ {registry, audience, image, branch}) => [
			"on:",
			`  push: {branches: [${quote(branch)}], tags: ["v*"]}`,
			"permissions: {contents: read, id-token: write}",
			"jobs:",
			"  push:",
			"    runs-on: ubuntu-latest",
			"    steps:",
			"      - uses: actions/checkout@v4",
			"      - uses: ./deploy/ci",
			"        with:",
			`          registry: ${quote(registry)}`,
			audience !== location.host && `          audience: ${quote(audience)}`,
			`      - run: docker build -t ${image}:$GITHUB_SHA .`,
			`      - run: docker push ${image}:$GITHUB_SHA`,
		],
	},
	gitlab: {
		name: "GitLab CI",
		issuer: "https://gitlab.com",
		claims: {id: "namespace_id", path: "project_path", ref: "ref_path"},
		file: ".gitlab-ci.yml",
		workflow: (/** @type {Job} */ {registry, audience, image, branch}) => [
			"include: deploy/ci/gitlab.yml",
			"push:",
			"  extends: .packhouse",
			"  image: docker",
			'  services: ["docker:dind"]',
			`  only: [${quote(branch)}, "/^v/"]`,
			`  variables: {PACKHOUSE: ${quote(registry)}}`,
			audience !== registry && `  id_tokens: {PACKHOUSE_JWT: {aud: ${quote(audience)}}}`,
			"  script:",
			`    - docker build -t ${image}:$CI_COMMIT_SHA .`,
			`    - docker push ${image}:$CI_COMMIT_SHA`,
		],
	},
};

/**
 * The first matching rule applies. The new write rule therefore comes first and the new read rule last, so that no
 * job loses access that it already has.
 * @param {any[]} rules the issuer's rules @param {object} write @param {object} read
 */
function mergeRules(rules, write, read) {
	const key = (/** @type {any} */ rule) => quote([rule.repository, rule.packages, Object.entries(rule.match).sort()]);
	return [write, ...rules.filter(rule => ![key(write), key(read)].includes(key(rule))), read];
}

/** @param {typeof PLATFORMS.github} platform @param {Api.Issuer} issuer @param {string} repository @param {string} branch */
function showWorkflow(platform, issuer, repository, branch) {
	const text = platform
		.workflow({
			registry: location.protocol === "https:" ? location.host : location.origin,
			audience: issuer.audience,
			image: `${location.host}/${repository.replace("*", "app").toLowerCase()}`,
			branch,
		})
		.filter(Boolean)
		.join("\n");
	const content = [
		!issuer.enabled && notice("warning", texts.disabled),
		el("p", null, texts.register(repository)),
		el("p", null, texts.copyFiles),
		el("div", {class: "line"}, el("strong", null, platform.file), copyButton(`${text}\n`, texts.copy)),
		el("pre", {tabindex: "0"}, text),
	];
	return new Promise(closed => {
		showDialog(texts.done(platform.name), content, t.close, async () => null, {cancelled: () => closed(null)});
	});
}

/**
 * Adds the rules to the platform's issuer, and creates the issuer if it does not exist.
 * @param {Api.Issuer[]} issuers @param {typeof import("./core.js").api} call
 */
export async function setUpCi(issuers, call) {
	let kind = /** @type {keyof typeof PLATFORMS} */ ("github");
	const input = (/** @type {string} */ id, /** @type {object} */ more) =>
		el("input", {id, required: true, autocomplete: "off", spellcheck: "false", maxlength: "200", ...more});
	const url = input("issuer", {type: "url", value: PLATFORMS[kind].issuer}),
		source = input("ci-source", {pattern: "([\\w.\\-]+\\/)+[\\w.\\-]+|[\\w.\\-]+\\/\\*", title: texts.sourceWhy}),
		id = input("ci-id", {pattern: "\\d+", inputmode: "numeric", title: texts.idRule}),
		target = input("ci-target", {required: false, pattern: "[\\w\\-]+\\/[\\w.\\-]+", title: texts.targetWhy}),
		branch = input("ci-branch", {value: "main", pattern: "[\\w.\\-\\/]+", title: texts.branchRule}),
		idHint = el("p", {class: "hint"}, texts.idWhy[kind]);
	// Repositories in the registry have no subgroups, so a deeper path needs another name.
	source.addEventListener("input", () => Object.assign(target, {required: source.value.split("/").length > 2}));
	const platforms = choice(
		texts.platform,
		Object.entries(PLATFORMS).map(([key, {name}]) => [key, name]),
		kind,
		value => {
			kind = /** @type {typeof kind} */ (value);
			url.value = PLATFORMS[kind].issuer;
			idHint.textContent = texts.idWhy[kind];
		},
	);
	platforms.id = "ci-platform";
	const save = async () => {
		const {claims} = PLATFORMS[kind],
			issuer = url.value.trim().replace(/\/+$/, ""),
			old = issuers.find(one => one.issuer === issuer),
			match = {[claims.id]: id.value, [claims.path]: source.value},
			repository = target.value || `{${claims.path}}`;
		// Another site admin may have changed the rules since the page was loaded.
		const rules = mergeRules(
			old ? (await call(`admin/issuers/${old.id}`)).data.rules : [],
			{match: {...match, [claims.ref]: [`refs/heads/${branch.value}`, "refs/tags/v*"]}, repository, packages: "write"},
			{match, repository, packages: "read"},
		);
		return old
			? call(`admin/issuers/${old.id}`, {method: "PATCH", body: {rules}})
			: call("admin/issuers", {method: "POST", body: {issuer, audience: location.host, rules}});
	};
	const {data} = await showDialog(
		texts.title,
		[
			el("p", null, texts.why),
			field(texts.platform, platforms),
			field(texts.issuer, url, texts.issuerWhy),
			field(texts.source, source, texts.sourceWhy),
			field(texts.id, id, idHint),
			field(texts.target, target, texts.targetWhy),
			field(texts.branch, branch, texts.branchWhy),
		],
		t.save,
		save,
	);
	return showWorkflow(PLATFORMS[kind], data, target.value || source.value, branch.value);
}
