// /admin/issuers: configures OIDC identity providers for user sign-in and for CI jobs.
import {a, admin, adminPage, auditorDetails, changeMenu, openedBy, unlessAuditor} from "./admin";
import {setUpCi} from "./ci";
import {
	api, ApiError, changeDialog, choice, command, el, formatDuration, normalizeDuration, nullIfNotFound, sendChange,
	showDialog, splitList, table,
} from "./core.js";
import {allPages} from "./paging";
import {i} from "../text/issuers";

const EVERYBODY = {match: {sub: "*"}, login: "{preferred_username}", name: "{name}", email: "{email}"};

/** @param {string} id @param {string} label @param {Record<string, any>} attributes @param {string} [kind] */
function field(id, label, attributes, kind = "input") {
	const {value, ...others} = attributes;
	const made = el(kind, {id, spellcheck: "false", autocomplete: "off", ...others});
	made.value = value ?? "";
	return el("div", {class: "field"}, el("label", {for: id}, label), made);
}

/** @param {Element} fields @param {string} id */
const valueOf = (fields, id) => /** @type {HTMLInputElement} */ (fields.querySelector(`#${id}`)).value.trim();

/** @param {string} text @param {(why: string) => string} message @returns {any} null if the text is empty */
function parseJson(text, message) {
	try {
		return text === "" ? null : JSON.parse(text);
	} catch (error) {
		throw new ApiError(message(/** @type {Error} */ (error).message), 0);
	}
}

/** @param {object | null} [keys] */
const keysField = keys => [
	field("keys", i.keys, {rows: "3", value: keys ? JSON.stringify(keys) : ""}, "textarea"),
	el("p", {class: "quiet"}, i.keysWhy),
];

/**
 * Returns a function that tests a provider before a dialog saves it. The provider may not run yet, so settings that
 * have just failed are accepted when they are submitted again.
 */
function tester() {
	let failed = "";
	return async (/** @type {{id?: number, issuer?: string, sign_in?: boolean}} */ body) => {
		if (failed === JSON.stringify(body)) return;
		await admin("admin/issuers/test", {method: "POST", body}).catch(error => {
			const [reason] = error.errors ?? [];
			if (!reason?.message_code?.startsWith("issuer_")) throw error;
			failed = JSON.stringify(body);
			throw new ApiError(i.testFailed(reason.text || reason.message), error.status);
		});
	};
}

/** Registers a Kubernetes cluster: an issuer with one robot rule. */
function addCluster() {
	const test = tester();
	const fields = el(
		"div",
		{class: "content"},
		el("p", null, i.clusterWhy),
		field("issuer", i.issuerUrl, {type: "url", required: true, value: "https://kubernetes.default.svc.cluster.local"}),
		command("kubectl get --raw /.well-known/openid-configuration"),
		field("audience", i.audience, {required: true, placeholder: `production.${location.hostname}`}),
		keysField(),
		field("robot", i.robot, {required: true, placeholder: "acme+production"}),
		field("namespaces", i.namespaces, {required: true, pattern: "[a-z0-9.*,，、\\s\\-]+", title: i.namespacesRule,
			placeholder: "shop team-*"}),
	);
	showDialog(i.addCluster, fields, i.addCluster, async () => {
		const match = {"/kubernetes.io/namespace": splitList(valueOf(fields, "namespaces"))};
		const body = {
			issuer: valueOf(fields, "issuer"),
			audience: valueOf(fields, "audience"),
			jwks: parseJson(valueOf(fields, "keys"), i.keysWrong),
			rules: [{match, robot: valueOf(fields, "robot").replace("/", "+")}],
		};
		if (!body.jwks) await test({issuer: body.issuer});
		return admin("admin/issuers", {method: "POST", body});
	});
}

/** @param {Api.Issuer} [issuer] a new one without it */
function edit(issuer) {
	const test = tester();
	const fields = el(
		"div",
		{class: "content"},
		field("issuer", i.issuerUrl, {type: "url", required: true, value: issuer?.issuer,
			placeholder: "https://login.example.org"}),
		field("audience", i.audience, {required: true, value: issuer?.audience ?? location.host}),
		el("p", {class: "quiet"}, i.audienceWhy),
		field(
			"rules",
			i.rules,
			{
				rows: "6",
				value: issuer?.rules.length ? JSON.stringify(issuer.rules, null, 2) : "",
				placeholder:
					'[{"match": {"repository_owner_id": "4242"},\n  "repository": "{repository}", "packages": "write"}]',
			},
			"textarea",
		),
		el("p", {class: "quiet"}, i.rulesWhy),
		issuer?.jwks && keysField(issuer.jwks),
	);
	showDialog(issuer ? issuer.issuer : i.newIssuer, fields, issuer ? a.save : i.addIssuer, async () => {
		const keys = issuer?.jwks ? parseJson(valueOf(fields, "keys"), i.keysWrong) : null;
		const url = valueOf(fields, "issuer");
		const body = {
			...(url !== issuer?.issuer && {issuer: url}),
			audience: valueOf(fields, "audience"),
			rules: parseJson(valueOf(fields, "rules"), i.rulesWrong) ?? [],
			...(JSON.stringify(keys) === JSON.stringify(issuer?.jwks ?? null) ? {} : {jwks: keys}),
		};
		if (body.issuer) await test({id: issuer?.id, issuer: url});
		if (!issuer) return admin("admin/issuers", {method: "POST", body});
		const {data: stored} = await admin(`admin/issuers/${issuer.id}`);
		if (stored.audience !== issuer.audience || JSON.stringify(stored.rules) !== JSON.stringify(issuer.rules))
			throw new ApiError(i.changed, 409);
		return sendChange(issuer.issuer, {method: "PATCH", path: `admin/issuers/${issuer.id}`, body}, {call: admin});
	});
}

/** The fields for renewing sign-ins, and a function that adds their values to a request. @param {Api.IssuerSignIn} [now] */
function renewalFields(now) {
	const offline = now?.scopes.includes("offline_access");
	const before = !now ? "offered" : !now.renewal ? "off" : !now.renewal_consent ? "on" : offline ? "consent" : "google";
	let mode = before;
	const modes = Object.entries(i.renewalChoices).filter(([name]) => !now || name !== "offered");
	const select = choice(i.renewal, modes, mode, value => {
		mode = value;
	});
	const nodes = [
		el("div", {class: "field"}, el("span", null, i.renewal), select),
		field("renewal_interval", i.renewalInterval, {value: formatDuration(Number(now?.renewal_interval ?? 1800))}),
		field("renewal_limit", i.renewalLimit, {value: formatDuration(Number(now?.renewal_limit ?? 2592000))}),
	];
	/** @param {{scopes: string[]} & Record<string, unknown>} body */
	const add = body => {
		const scopes = body.scopes.filter(scope => scope !== "offline_access");
		if (mode === "on" || mode === "consent") scopes.push("offline_access");
		return {
			...body,
			scopes: mode === before ? body.scopes : scopes,
			...(mode !== "offered" && {renewal: mode !== "off", renewal_consent: ["consent", "google"].includes(mode)}),
			renewal_interval: normalizeDuration(valueOf(nodes[1], "renewal_interval")) || null,
			renewal_limit: normalizeDuration(valueOf(nodes[2], "renewal_limit")) || null,
		};
	};
	return {nodes, add};
}

/** How people sign in through it. @param {Api.Issuer} issuer */
async function editSignIn(issuer) {
	const path = `admin/issuers/${issuer.id}/sign-in`,
		now = (await api(path).catch(nullIfNotFound))?.data;
	const renewal = renewalFields(now),
		test = tester(),
		match = JSON.stringify(now?.creates?.match);
	let links = now?.links ?? "",
		verifies = now?.verifies_email ?? false,
		creates = !now?.creates ? "" : match === JSON.stringify(EVERYBODY.match) ? "all" : "rule";
	const rule = field("match", i.match, {value: match, placeholder: '{"groups": "developers"}'}),
		template = field("template", i.template, {value: now?.creates?.login ?? EVERYBODY.login}),
		creation = el("div", {class: "content"});
	const showCreation = () =>
		creation.replaceChildren(...(creates === "rule" ? [rule] : []), ...(creates ? [template] : []));
	const readCreation = () => ({
		...(now?.creates ?? EVERYBODY),
		match: creates === "all" ? EVERYBODY.match : parseJson(valueOf(rule, "match"), i.rulesWrong),
		login: valueOf(template, "template"),
	});
	showCreation();
	const fields = el(
		"div",
		{class: "content"},
		el("div", null, el("p", null, i.callback), command(`${location.origin}/login/oidc/${issuer.id}/callback`)),
		field("client", i.client, {required: true, value: now?.client_id}),
		field("secret", i.secret, {type: "password", placeholder: now?.has_client_secret ? i.secretStays : ""}),
		field("scopes", i.scopes, {required: true, value: now?.scopes.join(" ") ?? "openid profile email"}),
		field("subject_claim", i.subjectClaim, {required: true, value: now?.subject_claim ?? "sub"}),
		el("p", {class: "quiet"}, i.subjectWhy),
		field("groups_claim", i.groupsClaim, {required: true, value: now?.groups_claim ?? "groups"}),
		el("p", {class: "quiet"}, i.groupsWhy),
		el(
			"div",
			{class: "field"},
			el("span", null, i.creates),
			choice(
				i.creates,
				[
					["", i.nobody],
					["all", i.everybody],
					["rule", i.byRule],
				],
				creates,
				value => {
					creates = value;
					showCreation();
				},
			),
		),
		creation,
		el(
			"div",
			{class: "field"},
			el("span", null, i.links),
			choice(
				i.links,
				[
					["", i.linksNone],
					["email", i.linksEmail],
					["subject", i.linksSubject],
				],
				links,
				value => {
					links = value;
				},
			),
		),
		el(
			"div",
			{class: "field"},
			el("span", null, i.verifies),
			choice(
				i.verifies,
				[
					["no", i.verifiesNo],
					["yes", i.verifiesYes],
				],
				verifies ? "yes" : "no",
				value => {
					verifies = value === "yes";
				},
			),
		),
		el("p", {class: "quiet"}, i.verifiesWhy),
		renewal.nodes,
	);
	await showDialog(i.signInBy(issuer.issuer), fields, a.save, async () => {
		const secret = valueOf(fields, "secret");
		await test({id: issuer.id, sign_in: true});
		return admin(now ? `${path}/settings` : path, {
			method: now ? "PATCH" : "PUT",
			body: renewal.add({
				client_id: valueOf(fields, "client"),
				...(secret === "" ? {} : {client_secret: secret}),
				subject_claim: valueOf(fields, "subject_claim"),
				scopes: splitList(valueOf(fields, "scopes")),
				groups_claim: valueOf(fields, "groups_claim"),
				creates: creates ? readCreation() : null,
				links: links || null,
				verifies_email: verifies,
			}),
		});
	});
}

/** @param {Api.Issuer} issuer @param {boolean} signsIn */
function menu(issuer, signsIn) {
	const path = `admin/issuers/${issuer.id}`;
	/** @param {string} text @param {string} why @param {{method: string, body?: object}} request @param {boolean} danger */
	const sure = (text, why, request, danger) => () =>
		changeDialog(i.confirm(text), [el("p", null, el("bdi", null, issuer.issuer)), el("p", null, why)], text, {path, ...request}, {
			call: admin,
			danger,
		});
	/** @type {[string, () => any][]} */
	const choices = [
		[i.editIssuer, () => edit(issuer)],
		[signsIn ? i.editSignIn : i.addSignIn, () => editSignIn(issuer)],
		issuer.enabled
			? [i.disable, sure(i.disable, i.disableWhy, {method: "PATCH", body: {enabled: false}}, true)]
			: [i.enable, sure(i.enable, i.enableWhy, {method: "PATCH", body: {enabled: true}}, false)],
		[i.deleteIssuer, sure(i.deleteIssuer, i.deleteWhy, {method: "DELETE"}, true)],
	];
	const settings = async () => ({...issuer, sign_in: (await admin(`${path}/sign-in`).catch(nullIfNotFound))?.data});
	return [
		changeMenu(issuer.issuer, choices.map(([text, click]) => el("button", {type: "button", click}, text))),
		auditorDetails(issuer.issuer, settings),
	];
}

/** @param {string} label @param {number} count */
const rulesCell = (label, count) =>
	el("td", {"data-label": label}, count > 0 ? i.ruleCount(count) : el("span", {class: "quiet"}, "–"));

adminPage(async ({sign_in: ways}) => {
	const data = await allPages("admin/issuers?per_page=100", admin);
	const setUp = () => setUpCi(admin);
	const signsIn = (/** @type {Api.Issuer} */ issuer) =>
		ways.issuers.some(({url}) => url.endsWith(`/oidc/${issuer.id}`));
	const row = (/** @type {Api.Issuer} */ issuer) =>
		el(
			"tr",
			{"data-row": true},
			el(
				"td",
				{class: "wide"},
				el("span", {class: "name"}, el("bdi", null, issuer.issuer)),
				!issuer.enabled && el("span", {class: "soon"}, ` ${i.disabled}`),
				el("span", {class: "about"}, i.audienceIs, el("bdi", null, issuer.audience)),
				issuer.hidden_rules?.map(one => el("span", {class: "about soon"}, i.hidden(one.rule, one.hidden_by))),
			),
			el(
				"td",
				{"data-label": i.forPeople},
				signsIn(issuer) ? i.signIn : el("span", {class: "quiet"}, "–"),
			),
			rulesCell(i.forJobs, issuer.rules.filter(rule => !rule.robot).length),
			rulesCell(i.forPods, issuer.rules.filter(rule => rule.robot).length),
			el("td", {class: "act"}, menu(issuer, signsIn(issuer))),
		);
	return [
		el(
			"div",
			{class: "tools"},
			el("p", {class: "quiet"}, i.issuersWhy),
			unlessAuditor(el("button", {type: "button", click: () => edit()}, i.newIssuer)),
			unlessAuditor(el("button", {type: "button", click: addCluster}, i.addCluster)),
			openedBy("#ci", el("button", {type: "button", class: "main", click: setUp}, i.setUpCi)),
		),
		data.length > 0 &&
			table([i.issuer, i.forPeople, i.forJobs, i.forPods, ["", "act"]], data.map(row)),
		data.length === 0 && el("div", {class: "empty"}, el("p", null, i.noIssuers)),
	];
});
