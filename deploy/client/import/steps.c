/*
 * The temporary pull rule through which the gateways list, compare and copy. The rule attempts
 * each image once, and this file decides about retries. gateway/openapi/imports.json describes
 * the steps.
 */
#include "deploy/client/import/import.h"

#define RULE_PATTERN "packhouse-import" /* rule_import_expired() looks for it too */
constexpr int IMAGES_PER_STEP = 100;
constexpr int IDLE_POLLS_MAX = 150;
/* what a gateway reports for a rate limit without an end */
constexpr int GUESSED_DELAY_MAX_S = 60;

static json_t *rule; /* as the API returns it */
static json_t *token_service;
static bool is_anonymous;

struct backoff {
	int tries, waited;
};

static const char *account_path(const json_t *account)
{
	return format("%s/%s", equal(string_at(account, "type"), "User") ? "users" : "orgs",
		      encoded(text_at(account, "login")));
}

static void delete_remote(const json_t *remote)
{
	const char *path = format("%s/remotes/%s", account_path(member(remote, "owner")),
				  text_at(remote, "id"));
	struct reply reply = call_registry("DELETE", path, NULL);

	if (reply.error != NULL && reply.status != 404)
		notice("cannot delete the pull rule %s: %s", path, reply.error);
}

void delete_rule(void)
{
	if (rule != NULL)
		delete_remote(rule);
	json_decref(rule);
	rule = NULL;
}

void use_login(bool on)
{
	is_anonymous = !on;
	delete_rule();
}

void delete_abandoned_rules(void)
{
	json_t *remotes = list_registry("admin/remotes"), *remote;
	size_t i;

	json_array_foreach(remotes, i, remote)
		if (equal(text_at(remote, "mode"), "pull") &&
		    integer_at(remote, "interval") == 0 &&
		    equal(text_at(remote, "packages"), RULE_PATTERN))
			delete_remote(remote);
}

static bool uses_tls(const char *url)
{
	return equal(first_segment(url), "https:");
}

/* The rule belongs to the administrator if `owner` does not exist. */
static struct reply prepare_rule(const json_t *owner)
{
	const char *account = string_at(owner, "path"), *ca = "";
	struct reply reply = {};

	if (account == NULL)
		account = account_path(administrator());
	if (rule != NULL && strcasecmp(account, account_path(member(rule, "owner"))) == 0)
		return reply;
	delete_rule();
	if (source.kind == KIND_HARBOR && !equal(source.name, source.address.host) &&
	    token_service == NULL)
		token_service = json_string(
			source.address.origin); /* its former address may be ours now */
	if (uses_tls(source.address.origin) && source_ca_file() != NULL)
		ca = read_input(source_ca_file());
	reply = call_registry("POST", format("%s/remotes", account),
			      pack("{ss ss s[s] si sb ss sO* ss* ss* ss*}", "mode", "pull",
				   "url", source.address.origin, "packages", RULE_PATTERN,
				   "interval", 0, "allow_private_network", true,
				   "ca_certificate", ca, "token_url", token_service,
				   "api_prefix", option("--api-prefix"), "username",
				   is_anonymous ? NULL : source.username, "password",
				   is_anonymous ? NULL : source.password));
	if (reply.error == NULL)
		rule = json_incref(reply.body);
	return reply;
}

static struct reply call_rule(const char *method, const char *suffix, const json_t *body)
{
	return call_registry(
		method, format("admin/remotes/%s/import%s", text_at(rule, "id"), suffix), body);
}

static struct reply queue_step(enum step_kind kind, const json_t *owner, const json_t *body)
{
	static const char *const suffixes[] = {"/listing", "/comparison", ""};
	struct reply reply = prepare_rule(owner);

	if (reply.error != NULL)
		return reply;
	return call_rule(kind == STEP_BATCH ? "PUT" : "POST", suffixes[kind], body);
}

/* Turns an error response into the report of a step that failed as a whole. */
static json_t *report_of(struct reply reply)
{
	if (reply.error == NULL)
		return reply.body;
	return pack("{ss ss+}", "state", "done", "message", "this registry: ", reply.error);
}

static json_t *attempt_step(enum step_kind kind, const json_t *owner, const json_t *body)
{
	struct reply reply = queue_step(kind, owner, body);
	json_t *error = json_array_get(member(reply.body, "errors"), 0), *report = pack("{}");

	if (equal(string_at(error, "field"), "in_place"))
		fail("--in-place %s: %s (%ld)", option("--in-place"), text_at(error, "message"),
		     reply.status);
	if (reply.status == 404 && rule != NULL) { /* it has expired during a pause */
		delete_rule();
		reply = queue_step(kind, owner, body);
	}
	json_object_update(report, report_of(reply));
	for (int idle = 0; !equal(string_at(report, "state"), "done"); idle++) {
		struct arena *outer;

		if (equal(string_at(report, "state"), "running"))
			idle = 0;
		if (idle == IDLE_POLLS_MAX)
			return pack("{ss++}", "message",
				    "no gateway has worked on it: check that the registry is "
				    "not read-only and ",
				    text_at(rule, "owner.login"), " is not suspended");
		outer = begin_scope();
		json_object_update(report, report_of(call_rule("GET", "", NULL)));
		end_scope(outer);
	}
	return report;
}

/* Lets the next rule send the login to the source's token service, as `docker login` would. */
static void trust_token_service(json_t *origin)
{
	if (uses_tls(source.address.origin) && !uses_tls(as_text(origin)))
		fail("refusing to send the credentials for %s to %s, which does not use HTTPS",
		     source.address.host, as_text(origin));
	token_service = json_incref(origin);
	delete_rule();
}

/* Waits as long as `failures` require. Returns false instead if it is time to give up. */
static bool back_off(struct backoff *b, const json_t *failures)
{
	json_int_t seconds = 0;
	bool limited = false;
	json_t *failure;
	size_t i;

	json_array_foreach(failures, i, failure) {
		limited |= equal(string_at(failure, "retry"), "limited");
		seconds = MAX(seconds, MIN(integer_at(failure, "retry_after"), DAY_MS / 1000));
	}
	if (limited && seconds <= GUESSED_DELAY_MAX_S) {
		if (b->waited >= PAUSE_MAX_S)
			return false;
		seconds = MAX(seconds, 1) << 2 * MIN(b->tries, 7);
		seconds = MIN(seconds, BACKOFF_MAX_S);
	} else if (b->tries >= SOURCE_RETRIES) {
		return false;
	} else if (seconds == 0) {
		seconds = 1 << b->tries;
	}
	b->tries++;
	b->waited += (int)seconds;
	pause_for_source((int)seconds, text_at(json_array_get(failures, 0), "message"));
	return true;
}

/* Returns NULL if the queue has no image at `first`. */
static json_t *next_images(const json_t *queue, size_t first)
{
	json_t *images = pack("[]"), *image;

	for (size_t i = 0;
	     i < IMAGES_PER_STEP && (image = json_array_get(queue, first + i)) != NULL; i++)
		json_array_append(images,
				  pack("{sO* sO* sO* sO* sO*}", "replaces",
				       member(image, "replaces"), "tag", member(image, "tag"),
				       "digest", member(image, "digest"), "pushed_at",
				       member(image, "pushed_at"), "updated_at",
				       member(image, "updated_at")));
	return json_array_size(images) > 0 ? images : NULL;
}

/* Adds the last report's final entries to the result, and returns those to retry. */
static json_t *collect_images(struct step_result *result, const json_t *sent)
{
	json_t *again = pack("[]"), *image;
	size_t i;

	json_array_foreach(member(result->last, "images"), i, image) {
		/* Only a batch has these, and it reports its images in the request's order. */
		json_object_set(image, "replaces", member(json_array_get(sent, i), "replaces"));
		json_object_set(image, "pushed_at",
				member(json_array_get(sent, i), "pushed_at"));
		json_object_set(image, "updated_at",
				member(json_array_get(sent, i), "updated_at"));
		json_array_append(string_at(image, "retry") != NULL ? again : result->images,
				  image);
	}
	return again;
}

static bool made_progress(const json_t *report, const json_t *again)
{
	if (member(report, "downloads") != NULL)
		return integer_at(report, "downloads") > 0;
	return json_array_size(member(report, "images")) > json_array_size(again);
}

struct step_result run_step(enum step_kind kind, const json_t *owner, json_t *fields,
			    json_t *images)
{
	struct step_result result = {.images = pack("[]"), .reports = pack("[]")};
	json_t *queue = pack("[]");
	struct backoff backoff = {};
	const char *error = NULL;
	size_t next = 0;

	json_array_extend(queue, images);
	for (bool more = images == NULL || json_array_size(images) > 0; more;) {
		json_t *sent = next_images(queue, next), *body = pack("{sO*}", "images", sent),
		       *again;

		json_object_update(body, fields);
		result.last = attempt_step(kind, owner, body);
		json_array_append(result.reports, result.last);
		error = string_at(result.last, "message");
		if (token_service == NULL && string_at(result.last, "token_service") != NULL) {
			trust_token_service(member(result.last, "token_service"));
		} else if (error != NULL) {
			more = string_at(result.last, "retry") != NULL &&
			       back_off(&backoff, pack("[O]", result.last));
		} else {
			again = collect_images(&result, sent);
			next += json_array_size(sent);
			json_array_extend(queue, again);
			if (made_progress(result.last, again))
				backoff = (struct backoff){};
			error = string_at(json_array_get(again, 0), "message");
			more = json_array_size(again) > 0 ? back_off(&backoff, again)
							  : next < json_array_size(queue);
		}
	}
	for (; next < json_array_size(queue); next++) {
		json_t *image = pack("{ss?}", "message", error);

		json_object_update(image, json_array_get(queue, next));
		json_array_append(result.images, image);
	}
	result.error = next == 0 ? error : NULL;
	return result;
}
