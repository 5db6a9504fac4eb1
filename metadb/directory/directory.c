/*
 * Interprets the entries of OpenLDAP and Active Directory. Functions without the prefix await_
 * run on the client's thread, except for those in directory.h.
 *
 * A group can name a member in three ways: by DN, by uid (posixGroup), or by being the member's
 * primary group. For one user, the server is asked for the groups that do so, level by level.
 * The sync instead indexes all groups by their members, and walks that index.
 */
#include "metadb/directory/directory.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "metadb/directory/session.h"
#include "proto/async/task.h"
#include "proto/async/thread_pool.h"
#include "proto/base/uuid.h"
#include "proto/json/json_arena.h"
#include "proto/model/name.h"
#include "proto/settings/settings.h"

constexpr int GROUPS_MAX = 2000; /* per user */
constexpr int DNS_PER_FILTER = 50;
constexpr int ACCOUNT_DISABLE = 0x2;			/* in userAccountControl */
constexpr long long SECONDS_SINCE_1601 = 11644473600LL; /* at the Unix epoch */
#define LOCKED_FOREVER "000001010000Z"			/* in pwdAccountLockedTime */

struct directory {
	struct work work; /* first */
	struct waiter waiter;
	struct thread_pool *thread;
	int (*job)(struct directory *d);
	int result;

	struct directory_session session;
	const json_t *config;
	const char *bind_password, *ca_file;
	bool active_directory;
	bool bound; /* as bind_dn */

	const char *name, *subject, *password; /* arguments of a job */
	json_t *rows;			       /* likewise */

	const char *domain; /* the part of `name` that names a Windows domain, or NULL */
	json_t *user;
	json_t *pending; /* DNs of the user's groups, as the server spells them */
	json_t *seen;	 /* their normalized DNs, as keys */

	json_t *users;	 /* for the sync: by subject */
	json_t *groups;	 /* for the sync: normalized DNs, as keys */
	json_t *parents; /* for the sync: {member key: [normalized DN of a group, …]} */
};

static const char *text_of(const json_t *object, const char *key)
{
	const json_t *value = json_object_get(object, key);
	const char *text =
		json_string_value(json_is_array(value) ? json_array_get(value, 0) : value);

	return text != NULL ? text : "";
}

static const char *setting(const struct directory *d, const char *name)
{
	return text_of(d->config, name);
}

static const char *group_base(const struct directory *d)
{
	return setting(d, *setting(d, "group_base_dn") != '\0' ? "group_base_dn" : "base_dn");
}

/* A global catalog lacks accountExpires, so expired users would keep their access. */
static bool is_global_catalog(const struct directory *d)
{
	struct directory_address address;

	return d->active_directory && directory_url_parse(setting(d, "url"), &address) &&
	       (strcmp(address.port, "3268") == 0 || strcmp(address.port, "3269") == 0);
}

static int bind_as_service(struct directory *d)
{
	int rc = 0;

	if (is_global_catalog(d))
		return session_fail(
			&d->session,
			"a global catalog does not show which accounts have expired; "
			"use port 389 or 636, and one directory per domain");
	if (d->session.ld == NULL)
		rc = session_connect(&d->session, setting(d, "url"),
				     setting(d, "ca_certificate"), d->ca_file);
	if (rc == 0 && !d->bound)
		rc = session_bind(&d->session, setting(d, "bind_dn"), d->bind_password);
	d->bound = rc == 0;
	return rc != ERR_DENIED ? rc
				: session_fail(&d->session,
					       "the server rejects bind_dn or bind_password");
}

/* The bytes of objectGUID in the order of its text form, whose first three fields are
 * little-endian. Each is the offset of two digits in that text. */
static const unsigned char guid_offset[UUID_BYTES] = {6,  4,  2,  0,  11, 9,  16, 14,
						      19, 21, 24, 26, 28, 30, 32, 34};

/* The entry's permanent ID as a UUID in lower case, or NULL. */
static const char *subject_of(const struct directory *d, struct arena *a, const json_t *entry)
{
	const char *id = text_of(entry, d->active_directory ? "objectguid" : "entryuuid");
	char *subject;

	if (strlen(id) != (d->active_directory ? 2 * UUID_BYTES : UUID_TEXT - 1))
		return NULL;
	if (!d->active_directory)
		return login_fold(a, id, UUID_TEXT - 1);
	subject = memset(arena_alloc(a, UUID_TEXT), '-', UUID_TEXT - 1);
	for (size_t i = 0; i < UUID_BYTES; i++)
		memcpy(subject + guid_offset[i], id + 2 * i, 2);
	return subject;
}

static bool has_passed(const json_t *entry, const char *attribute, bool if_absent)
{
	time_t when;

	return directory_time_parse(text_of(entry, attribute), &when) ? when <= time(NULL)
								      : if_absent;
}

/* In days since the Unix epoch. 0 and -1 mean never. */
static bool is_shadow_expired(const json_t *entry)
{
	long long day = strtoll(text_of(entry, "shadowexpire"), NULL, 10);

	return day > 0 && day <= time(NULL) / 86400;
}

static const char *openldap_status(const struct directory *d, const json_t *entry)
{
	if (strcmp(text_of(entry, "pwdaccountlockedtime"), LOCKED_FOREVER) == 0 ||
	    strcasecmp(text_of(entry, "nsaccountlock"), "true") == 0 ||
	    !has_passed(entry, "pwdstarttime", true))
		return "disabled";
	if (has_passed(entry, "pwdendtime", false) ||
	    has_passed(entry, "krbprincipalexpiration", false) ||
	    (is_shadow_expired(entry) &&
	     !json_is_true(json_object_get(d->config, "shadow_grace"))))
		return "expired";
	return "active";
}

/* A lockout after wrong passwords does not count, because anyone can cause it. */
static const char *status_of(const struct directory *d, const json_t *entry)
{
	const char *flags = text_of(entry, "useraccountcontrol");
	long long expires = strtoll(text_of(entry, "accountexpires"), NULL, 10);

	if (!d->active_directory)
		return openldap_status(d, entry);
	if ((strtoll(flags, NULL, 10) & ACCOUNT_DISABLE) != 0)
		return "disabled";
	/* In units of 100 ns. 0 means never, and so does the largest value. */
	if (expires > 0 && expires / 10000000 - SECONDS_SINCE_1601 <= time(NULL))
		return "expired";
	return *flags != '\0' ? "active" : "unknown";
}

/* The user's SID with its last subauthority replaced by primaryGroupID, or "". */
static const char *primary_group_sid(struct arena *a, const json_t *entry)
{
	const char *sid = text_of(entry, "objectsid"), *id = text_of(entry, "primarygroupid");

	if (strlen(sid) < 24 || *id == '\0')
		return "";
	return arena_printf(a, "%.*s%08x", (int)strlen(sid) - 8, sid,
			    __builtin_bswap32((uint32_t)strtoul(id, NULL, 10)));
}

/* Of several login names, prefers the one that the user typed. */
static const char *username_of(const struct directory *d, struct arena *a, const json_t *entry)
{
	const char *attribute = setting(d, "login_attribute");
	const char *key = login_fold(a, attribute, strlen(attribute));
	json_t *value;
	size_t i;

	json_array_foreach(json_object_get(entry, key), i, value)
		if (d->name != NULL && strcasecmp(json_string_value(value), d->name) == 0)
			return json_string_value(value);
	return text_of(entry, key);
}

static int note_found(void *found, const json_t *entry)
{
	*(bool *)found = entry != NULL;
	return 0;
}

/* Samba has no msDS-PrincipalName, but lists both names of a domain among the partitions. */
static int check_netbios_name(struct directory *d, struct arena *a, const char *dns)
{
	const char *filter = arena_printf(a, "(&(nETBIOSName=%s)(dnsRoot=%s))",
					  directory_filter_escape(a, d->domain),
					  directory_filter_escape(a, dns));
	bool found = false;
	json_t *root;
	int rc = session_read(&d->session, "", "configurationNamingContext", &root);
	const char *base = text_of(root, "configurationnamingcontext");

	if (rc == 0 && *base != '\0')
		rc = session_search(&d->session, arena_printf(a, "CN=Partitions,%s", base),
				    filter, (const char *const[]){"1.1", NULL}, note_found,
				    &found);
	return rc == 0 && !found ? ERR_NOT_FOUND : rc;
}

/* ERR_NOT_FOUND: d->domain is neither the NetBIOS nor the DNS name of the entry's domain. */
static int check_domain(struct directory *d, struct arena *a, const json_t *entry)
{
	const char *principal = text_of(entry, "msds-principalname"); /* DOMAIN\user */
	const char *dn = directory_dn_normalize(a, text_of(entry, "dn")), *dns = "";
	size_t len = strcspn(principal, "\\");

	while (dn != NULL && (dn = strstr(dn, ",dc=")) != NULL) {
		dn += 4;
		dns = arena_printf(a, "%s%s%.*s", dns, *dns != '\0' ? "." : "",
				   (int)strcspn(dn, ","), dn);
	}
	if (strcasecmp(dns, d->domain) == 0)
		return 0;
	if (principal[len] == '\0')
		return check_netbios_name(d, a, dns);
	return strcasecmp(arena_memdup(a, principal, len), d->domain) == 0 ? 0 : ERR_NOT_FOUND;
}

static int read_user(void *arg, const json_t *entry)
{
	struct directory *d = arg;
	struct arena *a = arena_new();
	const char *subject = subject_of(d, a, entry), *dn = text_of(entry, "dn");
	const char *name = text_of(entry, "displayname");
	json_t *user =
		json_pack("{ss ss? ss ss sO*}", "dn", dn, "subject", subject, "status",
			  status_of(d, entry), "_primary_group", primary_group_sid(a, entry),
			  "_uids", d->active_directory ? NULL : json_object_get(entry, "uid"));
	int rc = 0;

	if (user == NULL || subject == NULL) {
		rc = session_fail(&d->session,
				  "%s has no readable %s; check kind and the permissions of "
				  "bind_dn",
				  dn, d->active_directory ? "objectGUID" : "entryUUID");
	} else if (d->users != NULL) {
		if (is_shadow_expired(entry) && strcmp(text_of(user, "status"), "active") == 0)
			json_object_set_new(user, "expiring", json_true());
		json_object_set(d->users, subject, user);
	} else if (d->domain != NULL && (rc = check_domain(d, a, entry)) < 0) {
		if (rc == ERR_NOT_FOUND)
			rc = 0; /* a namesake, who must not receive this password */
	} else if (d->user != NULL) {
		rc = ERR_CONFLICT;
	} else {
		d->user = arena_own_json(d->session.arena, json_incref(user));
		json_object_update_new(
			user, json_pack("{ss ss ss}", "username", username_of(d, a, entry),
					"name", *name != '\0' ? name : text_of(entry, "cn"),
					"email", text_of(entry, "mail")));
	}
	json_decref(user);
	arena_free(a);
	return rc;
}

/* `condition` is a filter, or "". */
static int search_users(struct directory *d, const char *condition)
{
	const char *login = setting(d, "login_attribute");
	const char *const openldap[] = {"displayName",
					"cn",
					"mail",
					login,
					"entryUUID",
					"uid",
					"pwdAccountLockedTime",
					"pwdStartTime",
					"pwdEndTime",
					"nsAccountLock",
					"krbPrincipalExpiration",
					"shadowExpire",
					NULL};
	const char *const active_directory[] = {"msDS-PrincipalName",
						"displayName",
						"cn",
						"mail",
						login,
						"objectGUID",
						"objectSid",
						"primaryGroupID",
						"userAccountControl",
						"accountExpires",
						NULL};
	const char *const *attributes = d->active_directory ? active_directory : openldap;
	int rc = bind_as_service(d);

	if (rc < 0)
		return rc;
	/* The sync needs only the attributes after `login`. */
	if (d->users != NULL)
		attributes += d->active_directory ? 5 : 4;
	return session_search(
		&d->session, setting(d, "base_dn"),
		arena_printf(d->session.arena, "(&%s%s)", setting(d, "user_filter"), condition),
		attributes, read_user, d);
}

static int search_groups(struct directory *d, const char *condition,
			 const char *const *attributes, session_entry_reader *read)
{
	int rc = bind_as_service(d);

	return rc < 0 ? rc
		      : session_search(&d->session, group_base(d),
				       arena_printf(d->session.arena, "(&%s%s)",
						    setting(d, "group_filter"), condition),
				       attributes, read, d);
}

static int check(struct directory *d)
{
	int rc = bind_as_service(d);
	json_t *entry;

	if (rc == 0)
		rc = session_read(&d->session, setting(d, "base_dn"), "1.1", &entry);
	return rc < 0 ? rc : session_read(&d->session, group_base(d), "1.1", &entry);
}

static int search_by(struct directory *d, const char *attribute, const char *value)
{
	struct arena *a = d->session.arena;

	if (*value == '\0')
		return ERR_NOT_FOUND;
	return search_users(
		d, arena_printf(a, "(%s=%s)", attribute, directory_filter_escape(a, value)));
}

/* Accepts DOMAIN\user, the login attribute, userPrincipalName, and the implicit principal name
 * user@DOMAIN, which every account has. */
static int find_windows_user(struct directory *d)
{
	struct arena *a = d->session.arena;
	const char *name = d->name, *slash = strchr(name, '\\'), *at = strrchr(name, '@');
	int rc;

	if (slash != NULL) {
		d->domain = arena_memdup(a, name, (size_t)(slash - name));
		return search_by(d, "sAMAccountName", slash + 1);
	}
	rc = search_by(d, setting(d, "login_attribute"), name);
	if (rc == 0 && d->user == NULL && at != NULL)
		rc = search_by(d, "userPrincipalName", name);
	if (rc < 0 || d->user != NULL || at == NULL)
		return rc;
	d->domain = at + 1;
	return search_by(d, "sAMAccountName", arena_memdup(a, name, (size_t)(at - name)));
}

static int find_user(struct directory *d)
{
	struct arena *a = d->session.arena;
	const char *name = d->name, *guid = "";

	if (name == NULL && !uuid_valid(d->subject))
		return ERR_NOT_FOUND;
	if (name == NULL && !d->active_directory)
		return search_users(d, arena_printf(a, "(entryUUID=%s)", d->subject));
	if (name == NULL) {
		for (size_t i = 0; i < UUID_BYTES; i++)
			guid = arena_printf(a, "%s\\%.2s", guid, d->subject + guid_offset[i]);
		return search_users(d, arena_printf(a, "(objectGUID=%s)", guid));
	}
	return d->active_directory ? find_windows_user(d)
				   : search_by(d, setting(d, "login_attribute"), name);
}

static int authenticate(struct directory *d)
{
	d->bound = false;
	return session_bind(&d->session, text_of(d->user, "dn"), d->password);
}

static int note_group(void *arg, const json_t *entry)
{
	struct directory *d = arg;
	const char *dn = directory_dn_normalize(d->session.arena, text_of(entry, "dn"));

	if (dn != NULL && json_object_get(d->seen, dn) == NULL) {
		json_object_set_new(d->seen, dn, json_true());
		json_array_append(d->pending, json_object_get(entry, "dn"));
	}
	return 0;
}

/* The filters for groups that name the user in another way than by DN. */
static const char *other_memberships(const struct directory *d)
{
	const char *sid = text_of(d->user, "_primary_group"), *filter = "";
	const json_t *uids = json_object_get(d->user, "_uids");
	struct arena *a = d->session.arena;

	for (size_t i = 0; sid[i] != '\0'; i += 2)
		filter = arena_printf(a, "%s\\%.2s", filter, sid + i);
	if (*sid != '\0')
		return arena_printf(a, "(objectSid=%s)", filter);
	for (size_t i = 0; i < json_array_size(uids) && i < DNS_PER_FILTER; i++)
		filter = arena_printf(
			a, "%s(memberUid=%s)", filter,
			directory_filter_escape(a, json_string_value(json_array_get(uids, i))));
	return filter;
}

/* Returns the keys of `set` as a new array, or null if there are too many. */
static json_t *group_list(json_t *set)
{
	json_t *list, *value;
	const char *dn;

	if (json_object_size(set) > GROUPS_MAX)
		return json_null();
	list = json_array();
	json_object_foreach(set, dn, value)
		json_array_append_new(list, json_string(dn));
	return list;
}

static int find_groups(struct directory *d)
{
	struct arena *a = d->session.arena;
	const char *filter = other_memberships(d);
	size_t done = 0;
	int rc = 0;

	d->seen = arena_own_json(a, json_object());
	d->pending = arena_own_json(a, json_pack("[s]", text_of(d->user, "dn")));
	while (rc == 0 && done < json_array_size(d->pending) &&
	       json_object_size(d->seen) <= GROUPS_MAX) {
		for (int n = 0; n < DNS_PER_FILTER && done < json_array_size(d->pending); n++) {
			const char *dn = directory_filter_escape(
				a, json_string_value(json_array_get(d->pending, done++)));

			filter = d->active_directory
					 ? arena_printf(a, "%s(member=%s)", filter, dn)
					 : arena_printf(a, "%s(member=%s)(uniqueMember=%s)",
							filter, dn, dn);
		}
		rc = search_groups(d, arena_printf(a, "(|%s)", filter),
				   (const char *const[]){"1.1", NULL}, note_group);
		filter = "";
	}
	json_object_set_new(d->user, "groups", group_list(d->seen));
	return rc;
}

/* The key in `parents` for a value of the attribute; NULL if it is not a valid DN. The prefixes
 * cannot begin a DN. */
static const char *member_key(struct arena *a, const char *attribute, const char *value)
{
	if (strcmp(attribute, "memberuid") == 0 || strcmp(attribute, "objectsid") == 0)
		return arena_printf(a, "%s:%s", attribute, value);
	return directory_dn_normalize(a, value);
}

static const char *const *member_attributes(const struct directory *d)
{
	static const char *const openldap[] = {"member", "uniquemember", "memberuid", NULL};
	static const char *const active_directory[] = {"member", "objectsid", NULL};

	return d->active_directory ? active_directory : openldap;
}

static int index_group(void *arg, const json_t *entry)
{
	struct directory *d = arg;
	struct arena *a = arena_new();
	json_t *dn = arena_own_json(a, json_string(member_key(a, "", text_of(entry, "dn"))));

	json_object_set_new(d->groups, json_string_value(dn), json_true());
	for (const char *const *name = member_attributes(d); *name != NULL && dn != NULL;
	     name++) {
		json_t *value;
		size_t i;

		json_array_foreach(json_object_get(entry, *name), i, value) {
			const char *key = member_key(a, *name, json_string_value(value));

			if (key == NULL)
				continue;
			if (json_object_get(d->parents, key) == NULL)
				json_object_set_new(d->parents, key, json_array());
			json_array_append(json_object_get(d->parents, key), dn);
		}
	}
	arena_free(a);
	return 0;
}

static int read_all(struct directory *d)
{
	int rc;

	d->users = arena_own_json(d->session.arena, json_object());
	d->groups = arena_own_json(d->session.arena, json_object());
	d->parents = arena_own_json(d->session.arena, json_object());
	rc = search_users(d, "");
	if (rc == 0)
		rc = search_groups(d, "", member_attributes(d), index_group);
	session_disconnect(&d->session);
	return rc;
}

static void add_parents(const struct directory *d, const char *key, json_t *set)
{
	json_t *group;
	size_t i;

	json_array_foreach(json_object_get(d->parents, key), i, group)
		json_object_set_new(set, json_string_value(group), json_true());
}

static json_t *indexed_groups(const struct directory *d, const json_t *user)
{
	struct arena *a = arena_new();
	json_t *set = arena_own_json(a, json_object()), *value, *list;
	const char *dn;
	size_t i;

	add_parents(d, member_key(a, "member", text_of(user, "dn")), set);
	add_parents(d, member_key(a, "objectsid", text_of(user, "_primary_group")), set);
	json_array_foreach(json_object_get(user, "_uids"), i, value)
		add_parents(d, member_key(a, "memberuid", json_string_value(value)), set);
	/* jansson iterates in insertion order, so the loop also visits the keys that it adds,
	 * and each only once. */
	json_object_foreach(set, dn, value)
		if (json_object_size(set) <= GROUPS_MAX)
			add_parents(d, dn, set);
	list = group_list(set);
	arena_free(a);
	return list;
}

static int describe(struct directory *d)
{
	json_t *row;
	size_t i;

	json_array_foreach(d->rows, i, row) {
		const json_t *user = json_object_get(d->users, text_of(row, "subject"));

		json_object_set_new(
			row, "status",
			json_string(user != NULL ? text_of(user, "status") : "removed"));
		json_object_set_new(row, "groups", indexed_groups(d, user));
		if (json_object_get(user, "expiring") != NULL)
			json_object_set_new(row, "expiring", json_true());
	}
	return 0;
}

static void run_job(struct work *work)
{
	struct directory *d = (struct directory *)work;

	d->result = d->job(d);
}

static void on_job_done(struct work *work)
{
	waiter_done(&((struct directory *)work)->waiter, 0);
}

static int await_job(struct directory *d, int (*job)(struct directory *d))
{
	int rc;

	d->job = job;
	d->work = (struct work){.run = run_job, .done = on_job_done};
	waiter_init(&d->waiter);
	thread_pool_submit(d->thread, &d->work);
	rc = task_wait(&d->waiter, "a directory", TASK_NO_TIMEOUT);
	if (rc == 0)
		return d->result;
	d->session.link.canceled = true;
	task_wait_done(&d->waiter, "a canceled directory operation");
	return rc;
}

static int release_index(struct directory *d)
{
	json_object_clear(d->users);
	json_object_clear(d->groups);
	json_object_clear(d->parents);
	return 0;
}

static void directory_free(void *arg)
{
	struct directory *d = arg;

	thread_pool_free(d->thread);
	session_disconnect(&d->session);
	arena_free(d->session.arena);
}

struct directory *directory_new(struct arena *a, struct loop *l, const json_t *config,
				const char *password, enum directory_use use)
{
	struct directory *d = arena_alloc(a, sizeof(*d));
	struct directory_link *t = &d->session.link;
	bool sync = use == DIRECTORY_FOR_SYNC;

	d->config = config;
	d->bind_password = password;
	d->ca_file = arena_strdup(a, settings()->gateway_outgoing_ca);
	d->active_directory = strcmp(setting(d, "kind"), "active_directory") == 0;
	d->session.arena = arena_new();
	t->fd = -1;
	t->deadline_ms = clock_now_ms() + (sync ? 300000 : 15000);
	t->idle_ms = sync ? 130000 : 10000; /* Active Directory allows a search 120 s */
	t->budget = (size_t)(sync ? 256 : 4) * 1024 * 1024;
	d->thread = thread_pool_new(l, "ldap", 1);
	arena_defer(a, directory_free, d);
	return d;
}

const char *directory_error(const struct directory *d)
{
	return d->session.error;
}

int await_directory_check(struct directory *d)
{
	return await_job(d, check);
}

int await_directory_find(struct directory *d, const char *name, const char *subject,
			 json_t **user)
{
	int rc;

	d->name = name;
	d->subject = subject;
	d->domain = NULL;
	d->user = NULL;
	rc = await_job(d, find_user);
	*user = d->user;
	return rc == 0 && d->user == NULL ? ERR_NOT_FOUND : rc;
}

int await_directory_authenticate(struct directory *d, const char *password)
{
	d->password = password;
	return *password == '\0' ? ERR_DENIED : await_job(d, authenticate);
}

const struct directory_refusal *directory_refusal(const struct directory *d)
{
	static const struct directory_refusal refusals[] = {
		{0x530, "restricted", "Your directory account may not sign in at this time"},
		{0x531, "restricted",
		 "Your directory account may sign in only at certain computers"},
		{0x532, "password_expired",
		 "Your directory password has expired; change it first"},
		{0x533, "suspended", "Your directory account is disabled"},
		{0x701, "suspended", "Your directory account is expired"},
		{0x773, "password_expired", "You must change your directory password first"},
		{0x775, "locked", NULL},
	};

	for (size_t i = 0; i < countof(refusals); i++)
		if (refusals[i].code == d->session.bind_code)
			return &refusals[i];
	return NULL;
}

int await_directory_find_groups(struct directory *d)
{
	return await_job(d, find_groups);
}

int await_directory_read_all(struct directory *d)
{
	return await_job(d, read_all);
}

int await_directory_describe(struct directory *d, json_t *rows)
{
	d->rows = rows;
	return await_job(d, describe);
}

bool directory_has_group(const struct directory *d, const char *dn)
{
	return json_object_get(d->groups, dn) != NULL;
}

int await_directory_release(struct directory *d)
{
	return await_job(d, release_index);
}
