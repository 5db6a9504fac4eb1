/*
 * Runs a verify job: checks each layer of an attachment against the owner's signers.
 *
 * The layers of a .sig or .att tag are independent, and anyone who can push can add one. The
 * result has one predicate type, and lists only the signers that signed a payload of that type.
 * Each VEX statement has its own signers, and the hash of the signed bytes, by which the
 * registry recognizes copies of a document.
 */
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <string.h>

#include "deploy/scanner/cosign.h"
#include "proto/json/json_arena.h"

constexpr int LAYERS_MAX = 100;
constexpr size_t LAYER_BYTES_MAX = 32 << 20;
constexpr size_t TOTAL_BYTES_MAX = 128 << 20;
constexpr size_t RESULT_BYTES_MAX = 4 << 20;

struct outcome {
	const char *predicate_type; /* of the best layer so far; NULL: none was readable */
	int rank, provenance_rank;
	json_t *signers, *provenance, *vex;
	const char *problem; /* of the last unreadable layer */
	const char *reason;  /* for the last rejection, if it is known */
	size_t bytes;
};

/* Verified layers rank above all others; then signatures, provenance, VEX and the rest. */
static int rank_of(const char *predicate_type, bool verified)
{
	return (verified ? 4 : 0) + (strcmp(predicate_type, PREDICATE_SIGNATURE) == 0 ? 4
				     : has_prefix(predicate_type, PREDICATE_SLSA)     ? 3
				     : has_prefix(predicate_type, PREDICATE_OPENVEX)  ? 2
										      : 1);
}

static void add_signers(struct job *job, struct outcome *o, const char *predicate_type,
			const json_t *ids)
{
	int rank = rank_of(predicate_type, json_array_size(ids) > 0);

	if (rank > o->rank) {
		o->rank = rank;
		o->predicate_type = arena_strdup(job->arena, predicate_type);
		json_array_clear(o->signers);
	}
	if (strcmp(predicate_type, o->predicate_type) != 0)
		return;
	for (size_t i = 0; i < json_array_size(ids); i++) {
		size_t k = 0;

		while (k < json_array_size(o->signers) &&
		       !json_equal(json_array_get(o->signers, k), json_array_get(ids, i)))
			k++;
		if (k == json_array_size(o->signers))
			json_array_append(o->signers, json_array_get(ids, i));
	}
}

static void add_predicate(struct job *job, struct outcome *o, const struct attestation *at,
			  json_t *ids)
{
	bool verified = json_array_size(ids) > 0;
	json_t *provenance = arena_own_json(job->arena, attestation_provenance(at)), *vex;
	int rank = rank_of(at->predicate_type, verified);
	unsigned char hash[SHA256_DIGEST_LENGTH], document[2 * SHA256_DIGEST_LENGTH];

	if (provenance != NULL && rank >= o->provenance_rank) {
		o->provenance = provenance;
		o->provenance_rank = rank;
	}
	vex = verified ? attestation_vex(at, text_at(job->document, "subject")) : NULL;
	if (vex != NULL) {
		SHA256((const unsigned char *)at->message.data, at->message.len, hash);
		EVP_EncodeBlock(document, hash, sizeof(hash));
	}
	for (size_t i = 0; i < json_array_size(vex); i++) {
		json_object_set_new(json_array_get(vex, i), "document",
				    json_string((const char *)document));
		json_object_set(json_array_get(vex, i), "signers", ids);
		json_array_append(o->vex, json_array_get(vex, i));
	}
	json_decref(vex);
}

static int check_layer(struct job *job, struct outcome *o, const json_t *descriptor)
{
	json_t *ids = arena_own_json(job->arena, json_array());
	struct attestation at;
	struct slice blob;
	struct arena *a;
	const char *problem;
	int rc = job_get_blob(job, text_at(descriptor, "digest"), LAYER_BYTES_MAX, &blob);

	if (rc < 0)
		return rc;
	o->bytes += blob.len;
	if (o->bytes > TOTAL_BYTES_MAX)
		return job_fail(job, "the attachment has more than %zu MiB",
				TOTAL_BYTES_MAX >> 20);
	a = arena_new();
	problem =
		attestation_parse(a, descriptor, blob, text_at(job->document, "subject"), &at);
	if (problem == NULL && at.names_subject && at.signature != NULL)
		rc = cosign_verify(job, &at, ids, &o->reason);
	if (problem == NULL && !at.names_subject)
		o->reason = "the signed payload names another digest";
	if (problem != NULL) {
		o->problem = problem;
	} else if (rc == 0) {
		add_signers(job, o, at.predicate_type, ids);
		if (at.names_subject)
			add_predicate(job, o, &at, ids);
	}
	arena_free(a);
	return rc;
}

/* BuildKit's statements are unsigned, so a large SBOM need not be read. Returns its type. */
static const char *type_if_skipped(const json_t *descriptor)
{
	const char *type = json_string_value(json_object_get(
		member_at(descriptor, "annotations"), "in-toto.io/predicate-type"));

	return has_prefix(text_at(descriptor, "mediaType"), "application/vnd.in-toto+json") &&
			       !has_prefix(type, PREDICATE_SLSA)
		       ? type
		       : NULL;
}

int verify_job(struct job *job, json_t **result)
{
	struct outcome o = {.signers = arena_own_json(job->arena, json_array()),
			    .vex = arena_own_json(job->arena, json_array()),
			    .problem = "it has no layers"};
	json_t *manifest = NULL, *layers;
	int rc = job_get_manifest(job, text_at(job->document, "digest"), &manifest);

	if (rc < 0)
		return rc;
	if (!has_prefix(text_at(job->document, "subject"), "sha"))
		return job_fail(job, "the job has no subject");
	layers = member_at(manifest, "layers");
	if (json_array_size(layers) > LAYERS_MAX)
		return job_fail(job, "the attachment has more than %d layers", LAYERS_MAX);
	for (size_t i = 0; i < json_array_size(layers); i++) {
		const char *skipped = type_if_skipped(json_array_get(layers, i));

		if (skipped != NULL)
			add_signers(job, &o, skipped, NULL);
		else if ((rc = check_layer(job, &o, json_array_get(layers, i))) < 0)
			return rc;
	}
	if (o.predicate_type == NULL)
		return job_fail(job, "cannot read the attachment: %s", o.problem);
	/* Untrusted provenance must not appear in a verified attachment. */
	if (json_array_size(o.signers) > 0 && o.provenance_rank < rank_of("", true))
		o.provenance = NULL;
	*result = arena_own_json(job->arena,
				 json_pack("{s:s, s:O, s:s*, s:O*, s:O}", "predicate_type",
					   o.predicate_type, "signers", o.signers, "reason",
					   o.reason, "provenance", o.provenance, "vex", o.vex));
	json_object_set_new(*result, "source_checked", json_true());
	if (json_dumpb(*result, NULL, 0, JSON_COMPACT) > RESULT_BYTES_MAX)
		return job_fail(job, "the VEX statements have more than %zu MiB",
				RESULT_BYTES_MAX >> 20);
	return 0;
}
