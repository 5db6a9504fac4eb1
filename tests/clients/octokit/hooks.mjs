// Creates webhooks with Octokit, and verifies each delivery with GitHub's receiver library.
import assert from "node:assert/strict";
import {createServer} from "node:http";
import {createNodeMiddleware, Webhooks} from "@octokit/webhooks";
import {clientOf, given} from "./client.mjs";

const {orgs, packages, request} = clientOf(given.token);
const {org} = given,
	secret = "a long random word";

const receiver = new Webhooks({secret});
receiver.onError(error => {
	console.error(error);
	process.exit(1);
});
const told = name => new Promise(resolve => receiver.on(name, resolve));
const ping = told("ping"),
	published = told("package.published");
const server = createServer(createNodeMiddleware(receiver, {path: "/hook"}));
await new Promise(resolve => server.listen(0, "127.0.0.1", resolve));

const config = {url: `http://127.0.0.1:${server.address().port}/hook`, content_type: "json", secret};
const {data: hook} = await orgs.createWebhook({org, name: "web", events: ["package"], config});
const one = {org, hook_id: hook.id};
assert.equal((await ping).payload.hook_id, hook.id);

const ours = {org, package_type: "container", package_name: given.packages[1]};
const [version] = (await packages.getAllPackageVersionsForPackageOwnedByOrg(ours)).data;
await request("PUT /orgs/{org}/packages/{package_type}/{package_name}/tags/{tag}", {...ours, tag: "told", digest: version.name});
const {payload} = await published;
assert.equal(payload.package.name, ours.package_name);
assert.deepEqual(payload.package.package_version.container_metadata.tag, {name: "told", digest: version.name});

assert.equal((await orgs.getWebhookConfigForOrg(one)).data.url, config.url);
assert.equal((await orgs.updateWebhookConfigForOrg({...one, content_type: "form"})).data.content_type, "form");
const messages = (await orgs.listWebhookDeliveries(one)).data;
assert.deepEqual(messages.map(message => message.event), ["package", "ping"]);
const message = {...one, delivery_id: messages[0].id};
assert.deepEqual((await orgs.getWebhookDelivery(message)).data.request.payload, payload);
await orgs.redeliverWebhookDelivery(message);
await orgs.pingWebhook(one);
await orgs.deleteWebhook(one);
server.closeAllConnections();
server.close();
