// /help: usage instructions, with the registry's address and the viewer's username filled into each command. The
// documentation_url of an API error points to #status-NUMBER on this page.
import {api, command, copyButton, count, el, page, size, t} from "./core.js";

/** `code` and [words](address) become elements. @param {string} text */
function rich(text) {
	return text.split(/(`[^`]+`|\[[^\]]+\]\([^)]+\))/).map(piece => {
		const link = /^\[(.+)\]\((.+)\)$/.exec(piece);
		if (link) return el("a", {href: link[2]}, link[1]);
		return piece.startsWith("`") ? el("code", null, piece.slice(1, -1)) : piece;
	});
}

/** Several lines, for a file. @param {string} text */
function lines(text) {
	return el("div", {class: "lines"}, el("pre", {tabindex: "0"}, text), copyButton(text, t.copyCommand));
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

/** @param {string} login @param {any} limits @returns {[id: string, title: string, content: any[]][]} */
function sections(login, limits) {
	const host = location.host,
		image = `${host}/${login}/hello:1`;
	const plain = location.protocol === "http:" && !/^(localhost|127\.|\[::1\])/.test(host);
	return [
		[
			"log-in",
			help.logIn,
			[
				el("p", null, rich(help.logInHow)),
				command(`docker login ${host} -u ${login}`),
				el("p", null, rich(help.logInScript)),
				command(`echo "$TOKEN" | docker login ${host} -u ${login} --password-stdin`),
				plain && [el("p", null, rich(help.plainHttp)), lines(`{"insecure-registries": ["${host}"]}`)],
			],
		],
		[
			"push",
			help.push,
			[
				el("p", null, rich(help.pushHow)),
				command(`docker tag alpine ${image}`),
				command(`docker push ${image}`),
				el("p", null, rich(help.pushWho)),
			],
		],
		[
			"pull",
			help.pull,
			[
				el("p", null, rich(help.pullByTag)),
				command(`docker pull ${image}`),
				el("p", null, rich(help.pullByDigest)),
				command(`docker image inspect -f '{{index .RepoDigests 0}}' ${image}`),
				el("p", null, rich(help.pullDigestFor)),
			],
		],
		[
			"labels",
			help.labels,
			[
				el("p", null, rich(help.labelsHow)),
				lines(
					[
						`LABEL org.opencontainers.image.description="${help.saysHello}"`,
						"LABEL org.opencontainers.image.licenses=Apache-2.0",
						`LABEL org.opencontainers.image.source=${location.origin}/${login}/hello`,
					].join("\n"),
				),
				messages(help.labelList),
				el("p", null, rich(help.labelLimits)),
			],
		],
		[
			"platforms",
			help.platforms,
			[
				el("p", null, rich(help.platformsHow)),
				lines(
					[
						"docker buildx build --platform linux/amd64,linux/arm64 \\",
						`  --annotation "index:org.opencontainers.image.description=${help.saysHello}" \\`,
						`  --tag ${image} --push .`,
					].join("\n"),
				),
			],
		],
		["link", help.link, [el("p", null, rich(help.linkHow)), el("p", null, rich(help.linkWhat))]],
		[
			"workflows",
			help.workflows,
			[
				el("p", null, rich(help.workflowsHow)),
				lines(
					[
						"- uses: docker/login-action@v3",
						"  with:",
						`    registry: ${host}`,
						`    username: ${login}`,
						"    password: ${{ secrets.REGISTRY_TOKEN }}",
						"- uses: docker/build-push-action@v6",
						"  with:",
						"    push: true",
						`    tags: ${host}/${login}/hello:\${{ github.sha }}`,
					].join("\n"),
				),
				el("p", null, rich(help.workflowsWithoutSecret)),
				lines(
					[
						`jwt=$(curl -fsS -H "Authorization: Bearer $ACTIONS_ID_TOKEN_REQUEST_TOKEN" \\`,
						`  "$ACTIONS_ID_TOKEN_REQUEST_URL&audience=${host}" | jq -r .value)`,
						`curl -fsS ${location.origin}/api/v3/oidc/token \\`,
						"  -d grant_type=urn:ietf:params:oauth:grant-type:token-exchange \\",
						"  -d subject_token_type=urn:ietf:params:oauth:token-type:jwt \\",
						'  --data-urlencode "subject_token=$jwt" |',
						`  jq -r .access_token | docker login ${host} -u ci --password-stdin`,
					].join("\n"),
				),
			],
		],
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

/** Scrolls to the URL's fragment, which did not exist yet when the browser looked for it. */
function goToHash() {
	const id = decodeURIComponent(location.hash.slice(1));
	const found =
		document.getElementById(id) ?? (id.startsWith("status-") ? document.getElementById("errors") : null);
	for (const old of document.querySelectorAll(".here")) old.classList.remove("here");
	found?.classList.add("here");
	found?.scrollIntoView();
}

page(help.title, async ({user}) => {
	const {data} = await api("meta"),
		all = sections(user?.login ?? "LOGIN", data.limits);
	addEventListener("hashchange", goToHash);
	setTimeout(goToHash);
	return [
		el("div", {class: "title"}, el("h1", null, help.title)),
		el(
			"div",
			{class: "columns help"},
			el(
				"div",
				null,
				all.map(([id, title, content]) => el("section", {id}, el("h2", null, title), content)),
			),
			el(
				"nav",
				{"aria-label": help.onThisPage},
				all.map(([id, title]) => el("a", {href: `#${id}`}, title)),
				el("p", {class: "quiet"}, `Packhouse ${data.installed_version}`),
			),
		),
	];
});
