/*
 * The users' certificate. It is read again on SIGHUP, and when its files have changed: a Secret
 * of Kubernetes and most tools that renew certificates replace them without a signal. If it is
 * good the workers are told to read it, too. Otherwise all go on with the old one, which
 * workers that are started later inherit.
 */
#include <signal.h>
#include <string.h>
#include <sys/stat.h>

#include "gateway/net/tls.h"
#include "gateway/parent_private.h"
#include "proto/base/log.h"

/* Changed files are read when they were the same twice in a row: one is written after the
 * other. */
#define LOOK_MS 3000

static void complain(const struct parent *p)
{
	const char *complaint = tls_complaint(p->shared.tls);

	if (complaint != NULL)
		log_warn(complaint, "file=%s", p->set->gateway_tls_certificate);
}

/* Another file, or another text in it; zeros for one that is away. */
static struct file_state state_of(const char *path)
{
	struct stat s;

	if (stat(path, &s) < 0)
		return (struct file_state){0};
	return (struct file_state){s.st_dev, s.st_ino, s.st_size, s.st_mtim.tv_sec,
				   s.st_mtim.tv_nsec};
}

static void look(const struct parent *p, struct file_state state[static 2])
{
	state[0] = state_of(p->set->gateway_tls_certificate);
	state[1] = state_of(p->set->gateway_tls_key);
}

void parent_read_certificate(struct parent *p)
{
	struct certificate_files *f = &p->certificate;
	char why[TLS_WHY_MAX];

	if (p->shared.tls == NULL) {
		log_info("no TLS certificate to reload", NULL);
		return;
	}
	look(p, f->read);
	if (tls_reload(p->shared.tls, why) < 0) {
		log_error("cannot reload the TLS certificate; the old certificate stays in "
			  "use",
			  "why=\"%s\"", why);
		return;
	}
	log_info("TLS certificate reloaded", "file=%s", p->set->gateway_tls_certificate);
	complain(p);
	parent_tell_workers(p, SIGHUP);
}

static void on_look(void *arg)
{
	struct parent *p = arg;
	struct certificate_files *f = &p->certificate;
	struct file_state now[2];

	look(p, now);
	if (memcmp(now, f->read, sizeof(now)) != 0 && memcmp(now, f->seen, sizeof(now)) == 0)
		parent_read_certificate(p);
	memcpy(f->seen, now, sizeof(now));
	timer_start(&f->timer, LOOK_MS);
}

int parent_open_certificate(struct parent *p)
{
	const char *certificate = p->set->gateway_tls_certificate;
	const char *key = p->set->gateway_tls_key;
	char why[TLS_WHY_MAX] = "gateway.tls_certificate and gateway.tls_key must be set "
				"together";

	timer_init(&p->certificate.timer, p->loop, on_look, p);
	if (certificate[0] == '\0' && key[0] == '\0')
		return 0;
	look(p, p->certificate.read);
	if (certificate[0] != '\0' && key[0] != '\0')
		p->shared.tls = tls_open(certificate, key, why);
	if (p->shared.tls != NULL) {
		if (p->set->gateway_http2)
			tls_offer_http2(p->shared.tls);
		complain(p);
		timer_start(&p->certificate.timer, LOOK_MS);
		return 0;
	}
	log_error("cannot load the TLS certificate", "why=\"%s\"", why);
	return ERR_SYNTAX;
}

void parent_close_certificate(struct parent *p)
{
	timer_fini(&p->certificate.timer);
	tls_free(p->shared.tls);
}
