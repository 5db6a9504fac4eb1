// Runs oidc-provider with rotating refresh tokens on a free loopback port, and prints its URL. The query parameter
// or cookie `login_hint` says who signs in, and POST /disable/LOGIN disables that user.
import {once} from "node:events";
import {createServer} from "node:http";

import Provider from "oidc-provider";

const server = createServer().listen(0, "127.0.0.1");
await once(server, "listening");
const url = `http://127.0.0.1:${server.address().port}`;
console.log(`issuer ${url}`);

// The redirect URIs contain the issuer's ID in the registry, which the test sends once it is known.
const [redirect] = await once(process.stdin, "data");
const disabled = new Set();
const provider = new Provider(url, {
	clients: [
		{
			client_id: "packhouse",
			client_secret: "a secret/+",
			grant_types: ["authorization_code", "refresh_token"],
			redirect_uris: String(redirect).trim().split(" "),
		},
	],
	claims: {openid: ["sub", "groups"]},
	rotateRefreshToken: true,
	features: {devInteractions: {enabled: false}},
	findAccount: (_, id) => (disabled.has(id) ? undefined : {accountId: id, claims: () => ({sub: id, groups: ["staff"]})}),
});

server.on("request", async (request, response) => {
	if (request.url.startsWith("/disable/")) {
		disabled.add(request.url.split("/")[2]);
		response.end();
	} else if (request.url.startsWith("/interaction/")) {
		const {params} = await provider.interactionDetails(request, response);
		params.login_hint ??= /login_hint=([^;]*)/.exec(request.headers.cookie)[1];
		const grant = new provider.Grant({accountId: params.login_hint, clientId: params.client_id});
		grant.addOIDCScope(params.scope);
		await provider.interactionFinished(request, response, {
			login: {accountId: params.login_hint},
			consent: {grantId: await grant.save()},
		});
	} else {
		await provider.callback()(request, response);
	}
});
console.log("ready");
