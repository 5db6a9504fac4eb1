// Attests images as GitHub's actions/attest does, and prints the certificates of the authorities that it used.
// Sigstore's mock answers inside this process, and nock refuses every connection that does not go to the loopback.
import {generateKeyPairSync} from "node:crypto";
import {attestProvenance} from "@actions/attest";
import {fulcioHandler, initializeCA, initializeTSA, tsaHandler} from "@sigstore/mock";
import {attachArtifactToImage} from "@sigstore/oci";
import nock from "nock";

const {issuer, jobs} = JSON.parse(process.argv[2]);
const newKey = () => generateKeyPairSync("ec", {namedCurve: "prime256v1"});
const ca = await initializeCA(newKey()),
	tsa = await initializeTSA(newKey());
nock.disableNetConnect();
nock.enableNetConnect(/^127\.0\.0\.1:/);
process.env.GITHUB_SERVER_URL = "https://github.invalid";
const services = {fulcio: fulcioHandler(ca, {subjectClaim: "identity"}), timestamp: tsaHandler(tsa)};
for (const [name, {path, fn}] of Object.entries(services))
	nock(`https://${name}.github.invalid`).persist().post(path).reply(async request => {
		const {statusCode, response, contentType} = await fn(await request.text());
		return [statusCode, Buffer.from(response), {"Content-Type": contentType}];
	});

for (const {tokenUrl, image, digest, credentials} of jobs) {
	Object.assign(process.env, {ACTIONS_ID_TOKEN_REQUEST_URL: tokenUrl, ACTIONS_ID_TOKEN_REQUEST_TOKEN: "test"});
	const subjects = [{name: image, digest: {sha256: digest.split(":")[1]}}];
	const {bundle} = await attestProvenance({subjects, issuer, token: "", sigstore: "github", skipWrite: true});
	await attachArtifactToImage({
		credentials,
		imageName: image,
		imageDigest: digest,
		artifact: Buffer.from(JSON.stringify(bundle)),
		mediaType: bundle.mediaType,
		annotations: {
			"dev.sigstore.bundle.content": "dsse-envelope",
			"dev.sigstore.bundle.predicateType": "https://slsa.dev/provenance/v1",
		},
	});
}
const chains = {certificateAuthorities: [ca.rootCertificate], timestampAuthorities: [tsa.intCertificate, tsa.rootCertificate]};
const base64 = (/** @type {ArrayBufferView} */ der) => Buffer.from(der.buffer).toString("base64");
console.log(JSON.stringify(Object.fromEntries(Object.entries(chains).map(([name, all]) => [name, all.map(base64)]))));
