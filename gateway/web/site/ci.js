// The form that lets GitHub Actions or GitLab CI jobs log in. It writes an issuer's rules, registers the repositories,
// offers a role on their existing packages, and shows a workflow file that needs no other file.
import {registry} from "./commands";
import {
	choice, command, copyButton, el, field, fieldError, fill, manualLink, notice, nullIfNotFound, session, showDialog,
	splitList, t, whileBusy,
} from "./core.js";
import {allPages} from "./paging";
import {texts} from "../text/ci";

/**
 * @typedef {{audience: string, owner: string, name: string | null, branch: string}} Job
 * `name`: the package, or null for the name of the job's repository
 */
/** @typedef {typeof import("./core.js").api} Call */

/** A JSON string is also a YAML string. */
const quote = JSON.stringify;

const EXCHANGE_URL = `${location.origin}/api/v3/oidc/token`;
const EXCHANGE_FORM = [
	'form="grant_type=urn:ietf:params:oauth:grant-type:token-exchange&subject_token=$jwt"',
	'form="$form&subject_token_type=urn:ietf:params:oauth:token-type:jwt"',
];
// If the exchange fails, the OIDC token is the password. The job can then still pull, or docker prints the reason.
const LOGIN = `echo "\${token:-$jwt}" | docker login ${registry} -u ci --password-stdin`;

/** @param {Job} job @param {string} path the variable with the job's repository @param {string} tag */
const buildAndPush = ({owner, name}, path, tag) => [
	`image=${registry}/${owner}/${name ?? `$(echo "\${${path}#*/}" | tr A-Z a-z)`}:${tag}`,
	'docker build -t "$image" .',
	'docker push "$image"',
];

/** @param {number} spaces @param {string[]} lines */
const indent = (spaces, lines) => lines.map(line => " ".repeat(spaces) + line);

const PLATFORMS = {
	github: {
		name: "GitHub Actions",
		issuer: "https://token.actions.githubusercontent.com",
		claims: {id: "repository_owner_id", path: "repository", ref: "ref"},
		file: ".github/workflows/push.yml",
		workflow: (/** @type {Job} */ job) => [
			"on:",
			`  push: {branches: [${quote(job.branch)}], tags: ["v*"]}`,
			"permissions: {contents: read, id-token: write}",
			"jobs:",
			"  push:",
			"    runs-on: ubuntu-latest",
			"    steps:",
			"      - uses: actions/checkout@v7",
			"      - name: Log in",
			"        run: |",
			...indent(10, [
				'jwt=$(curl -fsS -H "Authorization: Bearer $ACTIONS_ID_TOKEN_REQUEST_TOKEN" \\',
				`  "$ACTIONS_ID_TOKEN_REQUEST_URL&audience=${encodeURIComponent(job.audience)}" | jq -r .value)`,
				...EXCHANGE_FORM,
				`token=$(curl -fsS -d "$form" ${EXCHANGE_URL} | jq -r .access_token) || true`,
				LOGIN,
			]),
			"      - name: Build and push",
			"        run: |",
			...indent(10, [
				"tag=sha-$GITHUB_SHA",
				'[ "$GITHUB_REF_TYPE" != tag ] || tag=$GITHUB_REF_NAME',
				...buildAndPush(job, "GITHUB_REPOSITORY", "$tag"),
			]),
		],
	},
	gitlab: {
		name: "GitLab CI",
		issuer: "https://gitlab.com",
		claims: {id: "namespace_id", path: "project_path", ref: "ref_path"},
		file: ".gitlab-ci.yml",
		workflow: (/** @type {Job} */ job) => [
			"push:",
			"  image: docker",
			location.protocol === "https:"
				? '  services: ["docker:dind"]'
				: `  services: [{name: "docker:dind", command: ["--insecure-registry=${registry}"]}]`,
			`  only: [${quote(job.branch)}, "/^v/"]`,
			`  id_tokens: {PACKHOUSE_JWT: {aud: ${quote(job.audience)}}}`,
			"  script:",
			"    - |",
			// The image has neither curl nor jq.
			...indent(6, [
				"jwt=$PACKHOUSE_JWT",
				...EXCHANGE_FORM,
				`token=$(wget -qO- --post-data "$form" ${EXCHANGE_URL} |`,
				`  sed -n 's/.*"access_token": *"\\([^"]*\\)".*/\\1/p') || true`,
				LOGIN,
			]),
			"    - tag=${CI_COMMIT_TAG:-sha-$CI_COMMIT_SHA}",
			...indent(4, buildAndPush(job, "CI_PROJECT_PATH", "$tag").map(line => `- ${line}`)),
		],
	},
};

/**
 * Does a rule's condition hold for the text?
 * @param {string | string[] | undefined} patterns @param {string} text
 */
const allows = (patterns, text, flags = "") =>
	[patterns ?? "*"].flat().some(pattern =>
		new RegExp(`^${pattern.replace(/[^\w*]/g, "\\$&").replace(/\*+/g, ".*")}$`, flags).test(text));

/**
 * Do the form's rules replace this one? They replace those for the same name or pattern that have no other conditions,
 * whatever their owner ID and branch.
 * @param {any} rule @param {typeof PLATFORMS.github.claims} claims @param {string} source
 */
function isReplaced(rule, claims, source) {
	return !rule.robot && rule.match[claims.path] === source &&
		Object.keys(rule.match).every(claim => Object.values(claims).includes(claim));
}

/**
 * Finds the position of the form's rules: after those for some of its repositories, which they would hide, but before
 * any that covers them all. Also returns the names in those narrower rules.
 * @param {any[]} rules @param {typeof PLATFORMS.github.claims} claims @param {string} source @param {string} id
 */
function placeRules(rules, claims, source, id) {
	const narrower = new Set();
	let position = 0;
	for (const [at, {match}] of rules.entries()) {
		if (!allows(match[claims.id], id)) continue;
		if (allows(match[claims.path], source)) break;
		for (const path of [match[claims.path]].flat().filter(one => allows(source, one))) {
			narrower.add(path);
			position = at + 1;
		}
	}
	return {position, narrower: [...narrower]};
}

/**
 * Warns about the rules that the form's two hide, and about write rules that those cannot restrict: the rules of the
 * platform's other issuers, and those that spell the repository or its owner's ID differently.
 * @param {Api.Issuer} saved @param {Api.Issuer[]} issuers @param {typeof PLATFORMS.github.claims} claims
 * @param {number} first the index of the form's first rule
 */
function ruleWarnings(saved, issuers, claims, first) {
	const {[claims.id]: id, [claims.path]: source} = /** @type {Record<string, string>} */ (saved.rules[first].match),
		others = issuers.filter(one => one.id !== saved.id && one.enabled);
	const escapes = (/** @type {any} */ {packages, match}, /** @type {Api.Issuer} */ issuer) => {
		const sameOwner = allows(match[claims.id], id);
		if (packages !== "write" || !allows(match[claims.path], source, "i")) return false;
		if (!match[claims.path] && !sameOwner) return false;
		return issuer !== saved || !sameOwner || !allows(match[claims.path], source);
	};
	return [
		...(saved.hidden_rules ?? [])
			.filter(one => [first + 1, first + 2].includes(one.hidden_by))
			.map(one => texts.hides(one.rule)),
		...[saved, ...others].flatMap(issuer =>
			issuer.rules.flatMap((rule, at) =>
				escapes(rule, issuer) ? texts.stillPushes(at + 1, issuer.audience) : [])),
	].map(text => notice("warning", text));
}

/**
 * Registers a repository unless it exists, and returns its current name. Returns null if the user may not, because a
 * site admin has no role in other accounts.
 * @param {Api.Account} owner @param {string} name @param {Call} call
 */
async function register({login, type}, name, call) {
	// Jobs follow a rename, but not a transfer.
	const known = (await call(`repos/${login}/${name}`).catch(nullIfNotFound))?.data;
	if (known?.owner.login === login) return /** @type {string} */ (known.name);
	if (type !== "Organization" && login !== (await session).user?.login) return null;
	await call(type === "Organization" ? `orgs/${login}/repos` : "user/repos", {method: "POST", body: {name}});
	return name;
}

/** @param {Api.Account} owner @param {string} name */
const packagePath = ({type, login}, name) =>
	`${type === "Organization" ? "orgs" : "users"}/${login}/packages/container/${encodeURIComponent(name)}`;

/** Follows a rename of the package, because an alias rejects pushes. @param {Api.Account} owner @param {string} name @param {Call} call */
async function currentName(owner, name, call) {
	const found = (await call(packagePath(owner, name)).catch(() => null))?.data;
	return found?.owner.login === owner.login ? /** @type {string} */ (found.name) : name;
}

/**
 * Registers a repository, and returns a notice if its jobs cannot yet push to the package.
 * @param {Api.Account} owner @param {string} name @param {string} packageName @param {Call} call
 * @param {Set<string>} missing receives the package's name if the first push must create it
 */
async function prepareRepository(owner, name, packageName, call, missing) {
	const image = `${owner.login}/${packageName}`,
		own = packagePath(owner, packageName),
		path = `${own}/access/actions`;
	const search = new URLSearchParams({owner: owner.login, q: packageName, per_page: "100"});
	const [registered, current, grants, listed] = await Promise.all([
		register(owner, name, call).catch(() => null),
		call(own).then(({data}) => `${data.owner.login}/${data.name}`, () => image),
		allPages(`${path}?per_page=100`, call).catch(() => null),
		// This list includes the packages that the user cannot read. If it fails, the package may exist.
		call(`admin/packages?${search}`).then(
			({data}) => data.some((/** @type {Api.Package} */ one) => one.name === packageName),
			() => true,
		),
	]);
	if (current !== image) return notice("warning", texts.moved(image, current));
	if (!grants && !listed) missing.add(image);
	const repository = `${owner.login}/${registered ?? name}`,
		mayPush = grants?.some(one => one.repository.full_name === repository && one.role !== "read") ?? !listed;
	if (registered && mayPush) return null;
	const commands = () =>
		notice(
			"warning",
			el("p", null, texts.askOwner(owner.login, repository)),
			!registered && command(`packhouse repo add ${repository}`),
			!mayPush && command(`packhouse access grant ${image} write --actions ${registered ?? name}`),
			!registered && el("p", null, texts.registerPage(owner.type === "Organization")),
		);
	if (!registered || !grants) return commands();
	const grant = () =>
		call(`${path}/${repository}`, {method: "PUT", body: {role: "write"}}).then(
			() => fill(place, notice("good", texts.granted(repository, image))),
			error => fill(place, [el("p", {class: "wrong", role: "alert"}, error.message), commands()]),
		);
	/** @type {HTMLButtonElement} */
	const button = el("button", {type: "button", click: () => whileBusy(button, grant)}, texts.grant);
	/** @type {HTMLElement} */
	const place = el("div", null, notice("warning", el("p", null, texts.exists(repository, image)), button));
	return place;
}

/** @param {typeof PLATFORMS.github} platform @param {Job} job @param {import("./core.js").Child} notices */
function showWorkflow(platform, job, notices) {
	const text = platform.workflow(job).join("\n");
	const content = [
		notices,
		el("p", null, texts.addFile(location.origin), " ", manualLink("ci-authentication.md")),
		el("div", {class: "line"}, el("strong", null, platform.file), copyButton(`${text}\n`, texts.copy)),
		el("pre", {class: "file", tabindex: "0"}, text),
	];
	return new Promise(closed => {
		showDialog(texts.finish(platform.name), content, t.close, async () => null, {cancelled: () => closed(null)});
	});
}

/**
 * Writes the rules to the platform's issuer, and creates the issuer if it does not exist.
 * @param {Call} call
 */
export async function setUpCi(call) {
	let kind = /** @type {keyof typeof PLATFORMS} */ ("github");
	const input = (/** @type {string} */ id, /** @type {object} */ more) =>
		el("input", {id, required: true, autocomplete: "off", spellcheck: "false", maxlength: "200", ...more});
	const url = input("issuer", {type: "url", value: PLATFORMS[kind].issuer}),
		source = input("ci-source", {
			pattern: "([\\w.\\-]+\\/)+[\\w.\\-]+(?<!\\.git)|[\\w.\\-]+\\/\\*",
			title: texts.sourceWhy,
		}),
		id = input("ci-id", {pattern: "\\d+", inputmode: "numeric", title: texts.idRule}),
		target = input("ci-target", {required: false, pattern: "[\\w\\-]+\\/[\\w.\\-]+", title: texts.targetWhy}),
		names = input("ci-names", {pattern: "\\s*\\w[\\w.\\-,，、\\s]*", title: texts.namesWhy}),
		namesField = field(texts.names, names, texts.namesWhy),
		automatic = el("input", {id: "ci-register", type: "checkbox"}),
		automaticField = el("p", null, el("label", null, automatic, texts.register)),
		branch = input("ci-branch", {
			value: "main",
			pattern: "(refs\\/heads\\/)?(?!refs\\/)[\\w.\\-]+(\\/[\\w.\\-]+)*",
			title: texts.branchRule,
		}),
		idHint = el("p", {class: "hint"}, texts.idWhy[kind]);
	const isPattern = () => !target.value && source.value.endsWith("*");
	const update = () => {
		// Repositories in the registry have no subgroups, so a deeper path needs another name.
		target.required = source.value.split("/").length > 2;
		automaticField.hidden = namesField.hidden = names.disabled = !isPattern();
		names.required = !automatic.checked;
	};
	for (const one of [source, target, automatic]) one.addEventListener("input", update);
	update();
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
			// An interrupted attempt may have added the issuer.
			issuers = /** @type {Api.Issuer[]} */ (await allPages("admin/issuers?per_page=100", call)),
			known = issuers.filter(one => one.issuer === issuer),
			old = known.find(one => one.audience === location.host) ?? known[0],
			match = {[claims.id]: id.value, [claims.path]: source.value},
			repository = target.value || `{${claims.path}}`,
			branchName = branch.value.replace(/^refs\/heads\//, ""),
			refs = [`refs/heads/${branchName}`, "refs/tags/v*"],
			options = isPattern() && automatic.checked ? {register: true} : {},
			[login, name] = (target.value || source.value).split("/"),
			owner = (await call(`users/${login}`).catch(nullIfNotFound))?.data;
		if (!owner?.login) throw fieldError(target.id, texts.noOwner(login));
		// Another site admin may have changed the rules since the page was loaded.
		const stored = old ? (await call(`admin/issuers/${old.id}`)).data.rules : [],
			kept = stored.filter((/** @type {any} */ rule) => !isReplaced(rule, claims, source.value)),
			{position, narrower} = placeRules(kept, claims, source.value, id.value);
		// The first matching rule applies.
		const rules = [
			...kept.slice(0, position),
			{match: {...match, [claims.ref]: refs}, repository, packages: "write", ...options},
			{match, repository, packages: "read", ...options},
			...kept.slice(position),
		];
		const {data} = await (old
			? call(`admin/issuers/${old.id}`, {method: "PATCH", body: {rules}})
			: call("admin/issuers", {method: "POST", body: {issuer, audience: location.host, rules}}));
		/** @type {import("./core.js").Child[]} */
		const notices = [
			!data.enabled && notice("warning", texts.disabled),
			Boolean(owner.suspended_at) && notice("warning", texts.suspended(owner.login)),
			kept.length < stored.length && el("p", null, texts.replaced(stored.length - kept.length)),
			narrower.length > 0 && notice("warning", texts.narrower(narrower.join(", "))),
			...ruleWarnings(data, known, claims, position),
		];
		const missing = new Set(options.register ? [`${owner.login}/*`] : []);
		const image = isPattern() ? null : await currentName(owner, name.toLowerCase(), call);
		if (image && image !== name.toLowerCase()) notices.push(el("p", null, texts.renamed(name.toLowerCase(), image)));
		for (const one of isPattern() ? new Set(splitList(names.value)) : [name])
			notices.push(await prepareRepository(owner, one, image ?? one.toLowerCase(), call, missing));
		if (missing.size > 0 && owner.type === "Organization" &&
			(await call(`orgs/${owner.login}`)).data.members_can_create_packages === false)
			notices.unshift(notice(
				"warning",
				el("p", null, texts.ownersOnly(owner.login, [...missing].join(", "))),
				command(`packhouse org set ${owner.login} --members-create on`),
			));
		if (isPattern())
			notices.push(el("p", null, (options.register ? texts.automatic : texts.others)(owner.login)));
		return {job: {audience: data.audience, owner: owner.login, name: image, branch: branchName}, notices};
	};
	const {job, notices} = await showDialog(
		texts.title,
		[
			el("p", null, texts.why),
			field(texts.platform, platforms),
			field(texts.issuer, url, texts.issuerWhy),
			field(texts.source, source, texts.sourceWhy),
			field(texts.id, id, idHint),
			field(texts.target, target, texts.targetWhy),
			automaticField,
			namesField,
			field(texts.branch, branch, texts.branchWhy),
		],
		t.save,
		save,
	);
	return showWorkflow(PLATFORMS[kind], job, notices);
}
