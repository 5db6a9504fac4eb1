/*
 * A key is checked against the signed bytes, whatever format they came in. A keyless signer is
 * checked against a bundle, because a log entry refers to the whole envelope.
 */
#include "deploy/scanner/cosign.h"

#include <ctype.h>
#include <openssl/pem.h>
#include <string.h>

/* cosign exits with 1 both for a bad signature and for bad arguments. These mark the latter. */
static const char *const SETUP_ERRORS[] = {"unknown flag",     "unknown command",
					   "loading verifier", "trusted material",
					   "trusted root:",    "permission denied"};

/*
 * cosign's messages quote the signer, which only the owner's members may read, so a report has
 * one of these texts instead.
 */
static const struct {
	const char *message, *reason;
} REJECTIONS[] = {
	{"expected SAN", "the identity in the certificate does not match the signer's"},
	{"expected issuer", "the issuer in the certificate does not match the signer's"},
	{"verify leaf certificate",
	 "the signer's trusted root does not accept the certificate"},
	{"verify timestamps", "the signature has no valid signed timestamp"},
	{"verify log inclusion", "the signature has no valid transparency log entry"},
	{"verify signed certificate timestamp",
	 "the certificate has no valid timestamp from a certificate transparency log"}};

/* Returns 1 if cosign accepts the signature, and 0 if it rejects it. */
static int run_cosign(struct job *job, const json_t *signer, const char *const *args,
		      const char **reason)
{
	struct tool_result r;
	bool rejected;
	int rc = job_run_tool(job, TOOL_COSIGN, args, &r);

	if (rc < 0)
		return rc;
	if (r.status == 0 && strstr(r.message, "Verified OK") != NULL)
		return 1;
	/* A long message has lost its beginning. */
	rejected =
		r.status == 1 && (strstr(r.message, "error during command execution") != NULL ||
				  has_prefix(r.message, "..."));
	for (size_t i = 0; i < countof(SETUP_ERRORS); i++)
		rejected = rejected && strstr(r.message, SETUP_ERRORS[i]) == NULL;
	for (size_t i = 0; reason != NULL && i < countof(REJECTIONS); i++)
		if (strstr(r.message, REJECTIONS[i].message) != NULL)
			*reason = REJECTIONS[i].reason;
	return rejected ? 0
			: job_fail(job, "cosign could not check the signer %s: %s",
				   text_at(signer, "name"), r.message);
}

/* The hash that bundles use with this key. */
static const char *hash_of_key(const char *pem)
{
	BIO *in = BIO_new_mem_buf(pem, -1);
	EVP_PKEY *key = PEM_read_bio_PUBKEY(in, NULL, NULL, NULL);
	int bits = key != NULL && EVP_PKEY_is_a(key, "EC") ? EVP_PKEY_get_bits(key) : 0;

	EVP_PKEY_free(key);
	BIO_free(in);
	return bits == 384 ? "sha384" : bits == 521 ? "sha512" : "sha256";
}

static int run_with_key(struct job *job, const json_t *signer, const char *hash)
{
	return run_cosign(job, signer,
			  TOOL_ARGS("verify-blob", "--insecure-ignore-tlog", "--key=key.pub",
				    "--signature=signature", "--signature-digest-algorithm",
				    hash, "message"),
			  NULL);
}

static int verify_key(struct job *job, const json_t *signer, const char *pem)
{
	const char *hash = hash_of_key(pem);
	int rc = job_write_file(job, "key.pub", pem, strlen(pem));

	if (rc == 0)
		rc = run_with_key(job, signer, hash);
	/* cosign's older format uses SHA-256 with every key. */
	if (rc == 0 && strcmp(hash, "sha256") != 0)
		rc = run_with_key(job, signer, "sha256");
	return rc;
}

/* An anchored regular expression in which only the glob's `*` is special. */
static const char *identity_pattern(struct arena *a, const char *glob)
{
	char *pattern = arena_alloc(a, 2 * strlen(glob) + 3), *at = pattern;

	*at++ = '^';
	for (; *glob != '\0'; glob++) {
		if (ispunct((unsigned char)*glob))
			*at++ = *glob == '*' ? '.' : '\\';
		*at++ = *glob;
	}
	*at++ = '$';
	*at = '\0';
	return pattern;
}

static bool has_entries(const json_t *json, const char *path)
{
	return json_array_size(member_at(json, path)) > 0;
}

static const char *flag(struct arena *a, const char *name, bool value)
{
	return arena_printf(a, "--%s=%s", name, value ? "true" : "false");
}

/* cosign wrote such entries up to version 2.1, and cannot verify them in a bundle. */
static bool has_old_log_entry(const json_t *bundle)
{
	const json_t *entry =
		json_array_get(member_at(bundle, "verificationMaterial.tlogEntries"), 0);

	return has_prefix(text_at(entry, "kindVersion.kind"), "intoto") &&
	       has_prefix(text_at(entry, "kindVersion.version"), "0.0.1");
}

/*
 * Requires a log entry and a certificate timestamp if the root has such logs. A signed time is
 * required without a log, and is otherwise used if there is one: clients request it only on
 * demand, although the root lists an authority.
 */
static int verify_keyless(struct job *job, const json_t *signer, const json_t *bundle,
			  const char **reason)
{
	const json_t *root = member_at(signer, "trusted_root");
	const char *issuer = text_at(signer, "issuer"), *identity = text_at(signer, "identity");
	const char *blob = member_at(bundle, "dsseEnvelope") != NULL
				   ? text_at(job->document, "subject")
				   : "message";
	bool log = has_entries(root, "tlogs");
	bool timestamps =
		has_entries(root, "timestampAuthorities") &&
		has_entries(bundle,
			    "verificationMaterial.timestampVerificationData.rfc3161Timestamps");
	struct arena *a = job->arena;
	int rc;

	if (root == NULL || issuer == NULL || identity == NULL)
		return job_fail(job, "this scanner does not support the type of the signer %s",
				text_at(signer, "name"));
	if (!log && !timestamps) {
		*reason = "the signature has no signed timestamp";
		return 0;
	}
	if (has_old_log_entry(bundle)) {
		*reason = "log entries of the type intoto 0.0.1 are not supported; attest "
			  "again with cosign 2.2 or later, without --rekor-entry-type";
		return 0;
	}
	rc = job_write_json(job, "root.json", root);
	if (rc < 0)
		return rc;
	return run_cosign(
		job, signer,
		TOOL_ARGS("verify-blob", "--bundle=bundle.json", "--trusted-root=root.json",
			  arena_printf(a, "--certificate-oidc-issuer=%s", issuer),
			  arena_printf(a, "--certificate-identity-regexp=%s",
				       identity_pattern(a, identity)),
			  flag(a, "insecure-ignore-tlog", !log),
			  flag(a, "insecure-ignore-sct", !has_entries(root, "ctlogs")),
			  flag(a, "use-signed-timestamps", timestamps), blob),
		reason);
}

int cosign_verify(struct job *job, const struct attestation *at, json_t *ids,
		  const char **reason)
{
	const json_t *signers = member_at(job->document, "signers");
	int rc = job_write_file(job, "message", at->message.data, at->message.len);

	if (rc == 0)
		rc = job_write_file(job, "signature", at->signature, strlen(at->signature));
	if (rc == 0 && at->bundle != NULL)
		rc = job_write_json(job, "bundle.json", at->bundle);
	for (size_t i = 0; rc >= 0 && i < json_array_size(signers); i++) {
		const json_t *signer = json_array_get(signers, i);
		const json_t *source = member_at(signer, "source");
		const char *pem = text_at(signer, "public_key"), *mismatch = NULL;

		rc = pem != NULL	  ? verify_key(job, signer, pem)
		     : at->bundle != NULL ? verify_keyless(job, signer, at->bundle, reason)
					  : 0;
		/* OpenSSL parses a certificate only after cosign has accepted it. */
		if (rc == 1 && source != NULL)
			mismatch = attestation_source_mismatch(at, source);
		if (mismatch != NULL)
			*reason = mismatch;
		else if (rc == 1)
			json_array_append(ids, member_at(signer, "id"));
	}
	return rc < 0 ? rc : 0;
}
