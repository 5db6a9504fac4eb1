/* libldap's synchronous functions, on top of link.c. */
#include "metadb/directory/session.h"

#include <errno.h>
#include <lber.h>
#include <ldap.h>
#include <openldap.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/hex.h"
#include "proto/base/utf8.h"
#include "proto/json/json_arena.h"
#include "proto/model/name.h"

constexpr int PAGE_ENTRIES = 500;
constexpr uint64_t MESSAGE_MAX = 64UL * 1024 * 1024;
constexpr int BINARY_MAX = 68; /* a SID with 15 subauthorities */

int session_fail(struct directory_session *s, const char *fmt, ...)
{
	char line[1024];
	const char *text;
	va_list args;

	va_start(args, fmt);
	text = arena_vprintf(s->arena, fmt, args);
	va_end(args);
	escape_line(line, sizeof(line), text, strlen(text));
	if (s->error == NULL)
		s->error = arena_strdup(s->arena, line);
	return ERR_UNAVAILABLE;
}

/* Describes the result code `rc` of the operation `what`. */
static int fail_operation(struct directory_session *s, int rc, const char *what, const char *dn)
{
	char *message = NULL;
	const char *detail;

	if (s->link.error[0] != '\0')
		return session_fail(s, "cannot %s%s: %s", what, dn, s->link.error);
	if (s->ld != NULL)
		ldap_get_option(s->ld, LDAP_OPT_DIAGNOSTIC_MESSAGE, (void *)&message);
	detail = rc == LDAP_SIZELIMIT_EXCEEDED
			 ? "raise the server's limit on paged results for bind_dn"
			 : message;
	rc = session_fail(s, "cannot %s%s: %s%s%.200s", what, dn, ldap_err2string(rc),
			  detail != NULL && *detail != '\0' ? "; " : "",
			  detail != NULL ? detail : "");
	ldap_memfree(message);
	return rc;
}

static int io_setup(Sockbuf_IO_Desc *io, void *link)
{
	io->sbiod_pvt = link;
	return 0;
}

/* libldap then never polls, but waits in io_read(). */
static int io_control(Sockbuf_IO_Desc *, int option, void *)
{
	return option == LBER_SB_OPT_DATA_READY;
}

/* libldap would repeat the call after EINTR or EAGAIN. */
static ber_slen_t io_result(ssize_t n)
{
	errno = n < 0 ? EIO : 0;
	return n;
}

static ber_slen_t io_read(Sockbuf_IO_Desc *io, void *data, ber_len_t len)
{
	return io_result(directory_link_read(io->sbiod_pvt, data, len));
}

static ber_slen_t io_write(Sockbuf_IO_Desc *io, void *data, ber_len_t len)
{
	return io_result(directory_link_write(io->sbiod_pvt, data, len));
}

static Sockbuf_IO link_io = {.sbi_setup = io_setup,
			     .sbi_ctrl = io_control,
			     .sbi_read = io_read,
			     .sbi_write = io_write};

/* Sets every option of ldap.conf that affects a search or a simple bind. */
static bool configure(struct directory_session *s)
{
	Sockbuf *socket = NULL;

	return ldap_set_option(s->ld, LDAP_OPT_PROTOCOL_VERSION, &(int){LDAP_VERSION3}) == 0 &&
	       ldap_set_option(s->ld, LDAP_OPT_REFERRALS, LDAP_OPT_OFF) == 0 &&
	       ldap_set_option(s->ld, LDAP_OPT_DEREF, &(int){LDAP_DEREF_NEVER}) == 0 &&
	       ldap_set_option(s->ld, LDAP_OPT_TIMELIMIT, &(int){}) == 0 &&
	       ldap_set_option(s->ld, LDAP_OPT_TIMEOUT, &(struct timeval){.tv_sec = -1}) == 0 &&
	       ldap_get_option(s->ld, LDAP_OPT_SOCKBUF, (void *)&socket) == 0 &&
	       ber_sockbuf_ctrl(socket, LBER_SB_OPT_SET_MAX_INCOMING,
				&(ber_len_t){MESSAGE_MAX}) == 1 &&
	       ber_sockbuf_add_io(socket, &link_io, LBER_SBIOD_LEVEL_PROVIDER, &s->link) == 0;
}

int session_connect(struct directory_session *s, const char *url, const char *ca_pem,
		    const char *ca_file)
{
	struct directory_address address;
	int rc;

	if (!directory_url_parse(url, &address))
		return session_fail(s, "the URL is invalid");
	if (!directory_link_connect(&s->link, &address))
		return fail_operation(s, LDAP_CONNECT_ERROR, "connect", "");
	rc = ldap_init_fd(s->link.fd, LDAP_PROTO_EXT, url, &s->ld);
	if (rc != LDAP_SUCCESS || !configure(s))
		return session_fail(s, "cannot initialize libldap");
	if (address.start_tls)
		rc = ldap_extended_operation_s(s->ld, LDAP_EXOP_START_TLS, NULL, NULL, NULL,
					       NULL, NULL);
	if (rc != LDAP_SUCCESS ||
	    !directory_link_start_tls(&s->link, address.host, ca_pem, ca_file))
		return fail_operation(s, rc, "start TLS", "");
	return 0;
}

/* Active Directory's message reads "… AcceptSecurityContext error, data 52e, v4563". */
static long read_bind_code(LDAP *ld)
{
	char *message = NULL, *data;
	long code;

	ldap_get_option(ld, LDAP_OPT_DIAGNOSTIC_MESSAGE, (void *)&message);
	data = message != NULL ? strstr(message, ", data ") : NULL;
	code = data != NULL ? strtol(data + 7, NULL, 16) : 0;
	ldap_memfree(message);
	return code;
}

int session_bind(struct directory_session *s, const char *dn, const char *password)
{
	struct berval secret = {strlen(password), (char *)password};
	int rc;

	/* Servers may accept a name without a password as an anonymous bind (RFC 4513, 5.1.2).
	 */
	if ((*dn == '\0') != (*password == '\0'))
		return ERR_DENIED;
	rc = ldap_sasl_bind_s(s->ld, dn, LDAP_SASL_SIMPLE, &secret, NULL, NULL, NULL);
	s->bind_code = rc == LDAP_INVALID_CREDENTIALS ? read_bind_code(s->ld) : 0;
	if (rc == LDAP_INVALID_CREDENTIALS || rc == LDAP_INAPPROPRIATE_AUTH ||
	    rc == LDAP_CONSTRAINT_VIOLATION || rc == LDAP_UNWILLING_TO_PERFORM)
		return ERR_DENIED;
	return rc == LDAP_SUCCESS ? 0 : fail_operation(s, rc, "bind as ", dn);
}

static void append_values(json_t *entry, const char *name, const struct berval *value)
{
	bool binary = strcmp(name, "objectguid") == 0 || strcmp(name, "objectsid") == 0;
	char hex[2 * BINARY_MAX + 1];

	if (json_object_get(entry, name) == NULL)
		json_object_set_new(entry, name, json_array());
	for (json_t *list = json_object_get(entry, name);
	     value != NULL && value->bv_val != NULL; value++) {
		if (binary && value->bv_len <= BINARY_MAX) {
			hex_encode((const unsigned char *)value->bv_val, value->bv_len, hex);
			json_array_append_new(list, json_stringn(hex, 2 * value->bv_len));
		} else if (!binary && memchr(value->bv_val, 0, value->bv_len) == NULL) {
			json_array_append_new(list, json_stringn(value->bv_val, value->bv_len));
		}
	}
}

/*
 * Adds the attributes of `message` to `entry`. *next is the index at which a range of `member`
 * values must begin. It receives the index of the values that remain, or 0 if none do.
 */
static int read_attributes(struct directory_session *s, LDAPMessage *message, json_t *entry,
			   long *next)
{
	struct directory_range range = {};
	struct berval dn, name, *values;
	struct arena *a = arena_new();
	BerElement *ber = NULL;
	bool ok = ldap_get_dn_ber(s->ld, message, &ber, &dn) == LDAP_SUCCESS &&
		  json_object_set_new(entry, "dn", json_stringn(dn.bv_val, dn.bv_len)) == 0;

	while (ok && (ok = ldap_get_attribute_ber(s->ld, message, ber, &name, &values) == 0) &&
	       name.bv_val != NULL) {
		char *key = login_fold(a, name.bv_val, name.bv_len);

		if (strncmp(key, "member;range=", 13) == 0) {
			ok = directory_range_parse(key + 6, &range);
			key[6] = '\0';
		}
		append_values(entry, key, values);
		ber_memfree(values);
	}
	ber_free(ber, 0);
	arena_free(a);
	if (!ok || range.first != *next)
		return session_fail(s, "the server sent an invalid or incomplete entry");
	*next = range.next;
	return 0;
}

/* Reads one attribute of the entry `dn`; see read_attributes(). */
static int read_entry(struct directory_session *s, const char *dn, const char *attribute,
		      json_t *entry, long *next)
{
	LDAPMessage *result = NULL, *found;
	int rc = ldap_search_ext_s(s->ld, dn, LDAP_SCOPE_BASE, "(objectClass=*)",
				   (char *[]){(char *)attribute, NULL}, 0, NULL, NULL, NULL, 0,
				   &result);

	found = rc == LDAP_SUCCESS ? ldap_first_entry(s->ld, result) : NULL;
	rc = found != NULL ? read_attributes(s, found, entry, next)
			   : fail_operation(s, rc != 0 ? rc : LDAP_NO_SUCH_OBJECT, "read ", dn);
	ldap_msgfree(result);
	return rc;
}

int session_read(struct directory_session *s, const char *dn, const char *attribute,
		 json_t **entry)
{
	*entry = arena_own_json(s->arena, json_object());
	return read_entry(s, dn, attribute, *entry, &(long){});
}

static int deliver(struct directory_session *s, LDAPMessage *message,
		   session_entry_reader *read, void *arg)
{
	json_t *entry = json_object();
	long next = 0;
	int rc = read_attributes(s, message, entry, &next);

	while (rc == 0 && next > 0)
		rc = read_entry(
			s,
			arena_strdup(s->arena, json_string_value(json_object_get(entry, "dn"))),
			arena_printf(s->arena, "member;range=%ld-*", next), entry, &next);
	if (rc == 0)
		rc = read(arg, entry);
	json_decref(entry);
	return rc;
}

/* Replaces `cookie` with that of the next page, which is empty after the last one. */
static int read_cookie(LDAP *ld, LDAPMessage *result, struct berval *cookie)
{
	LDAPControl **controls = NULL, *paging;
	int rc = ldap_parse_result(ld, result, NULL, NULL, NULL, NULL, &controls, 0);

	ber_memfree(cookie->bv_val);
	*cookie = (struct berval){};
	paging = ldap_control_find(LDAP_CONTROL_PAGEDRESULTS, controls, NULL);
	if (paging != NULL)
		rc = ldap_parse_pageresponse_control(ld, paging, &(ber_int_t){}, cookie);
	ldap_controls_free(controls);
	return rc;
}

int session_search(struct directory_session *s, const char *base, const char *filter,
		   const char *const *attributes, session_entry_reader *read, void *arg)
{
	struct berval cookie = {};
	int rc;

	do {
		LDAPMessage *result = NULL;
		LDAPControl *paging = NULL;

		/* Not critical: a server without paging returns everything, or an error. */
		rc = ldap_create_page_control(s->ld, PAGE_ENTRIES, &cookie, 0, &paging);
		if (rc == LDAP_SUCCESS)
			rc = ldap_search_ext_s(
				s->ld, base, LDAP_SCOPE_SUBTREE, filter, (char **)attributes, 0,
				(LDAPControl *[]){paging, NULL}, NULL, NULL, 0, &result);
		if (rc == LDAP_SUCCESS)
			rc = read_cookie(s->ld, result, &cookie);
		if (rc != LDAP_SUCCESS)
			rc = fail_operation(s, rc, "search ", base);
		for (LDAPMessage *m = rc == 0 ? ldap_first_entry(s->ld, result) : NULL;
		     m != NULL && rc == 0; m = ldap_next_entry(s->ld, m))
			rc = deliver(s, m, read, arg);
		ldap_msgfree(result);
		ldap_control_free(paging);
	} while (rc == 0 && cookie.bv_len > 0);
	ber_memfree(cookie.bv_val);
	return rc;
}

void session_disconnect(struct directory_session *s)
{
	s->link.idle_ms = 0; /* the unbind request is sent only if that needs no wait */
	if (s->ld != NULL)
		ldap_unbind_ext(s->ld, NULL, NULL);
	s->ld = NULL;
	directory_link_close(&s->link);
}
