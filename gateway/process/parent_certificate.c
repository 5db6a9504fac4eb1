/*
 * Loads the TLS certificate, and reloads it on SIGHUP or when its files change. Kubernetes
 * Secrets and most renewal tools replace the files without sending a signal.
 *
 * The parent signals the workers to load the files too. If they are invalid, the old
 * certificate stays in use, and workers that start later inherit it together with the problem.
 */
#include <signal.h>
#include <string.h>
#include <sys/stat.h>

#include "gateway/net/tls.h"
#include "gateway/process/certificate_problems.h"
#include "gateway/process/parent_private.h"
#include "proto/base/log.h"

/*
 * Changed files are loaded only after two identical polls, because the certificate and the key
 * are written one after the other.
 */
constexpr int POLL_MS = 3000;

static void warn_if_invalid(const struct parent *p)
{
	const char *complaint = tls_complaint(p->shared.tls);

	if (complaint != NULL)
		log_warn(complaint, "file=%s", p->set->gateway_tls_certificate);
}

/*
 * Returns values that change when the file is replaced, modified or made readable, or zeros if
 * it is missing.
 */
static struct file_state stat_file(const char *path)
{
	struct stat s;

	if (stat(path, &s) < 0)
		return (struct file_state){};
	return (struct file_state){s.st_dev, s.st_ino, s.st_size, s.st_ctim.tv_sec,
				   s.st_ctim.tv_nsec};
}

static void stat_files(const struct parent *p, struct file_state state[static 2])
{
	state[0] = stat_file(p->set->gateway_tls_certificate);
	state[1] = stat_file(p->set->gateway_tls_key);
}

void parent_read_certificate(struct parent *p)
{
	struct certificate_files *f = &p->certificate;

	if (p->shared.tls == NULL) {
		log_info("no TLS certificate to reload", NULL);
		return;
	}
	stat_files(p, f->read);
	if (certificate_reload(p->shared.tls)) {
		log_info("TLS certificate reloaded", "file=%s",
			 p->set->gateway_tls_certificate);
		warn_if_invalid(p);
	}
	parent_tell_workers(p, SIGHUP);
}

static void on_poll(void *arg)
{
	struct parent *p = arg;
	struct certificate_files *f = &p->certificate;
	struct file_state now[2];

	stat_files(p, now);
	if (memcmp(now, f->read, sizeof(now)) != 0 && memcmp(now, f->seen, sizeof(now)) == 0)
		parent_read_certificate(p);
	memcpy(f->seen, now, sizeof(now));
	timer_start(&f->timer, POLL_MS);
}

int parent_open_certificate(struct parent *p)
{
	const char *certificate = p->set->gateway_tls_certificate;
	const char *key = p->set->gateway_tls_key;
	char why[TLS_WHY_MAX] = "gateway.tls_certificate and gateway.tls_key must be set "
				"together";

	timer_init(&p->certificate.timer, p->loop, on_poll, p);
	if (certificate[0] == '\0' && key[0] == '\0')
		return 0;
	stat_files(p, p->certificate.read);
	if (certificate[0] != '\0' && key[0] != '\0')
		p->shared.tls = tls_open(certificate, key, why);
	if (p->shared.tls != NULL) {
		if (p->set->gateway_http2)
			tls_offer_http2(p->shared.tls);
		warn_if_invalid(p);
		timer_start(&p->certificate.timer, POLL_MS);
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
