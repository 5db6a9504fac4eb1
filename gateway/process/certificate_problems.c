/* Sets the problems of the TLS certificate. The parent and each worker keep their own. */
#include "gateway/process/certificate_problems.h"

#include <stdio.h>
#include <time.h>

#include "proto/base/log.h"
#include "proto/problems/problems.h"

constexpr long EXPIRY_WARNING_S = 14 * 86400L;

void certificate_report_validity(const struct tls *tls)
{
	struct tls_validity valid = tls_chain_validity(tls);
	time_t now = time(NULL), start = valid.start, end = valid.end;
	char from[32], to[32], expiring[96], invalid[128];
	struct tm tm = {};

	strftime(from, sizeof(from), "%FT%TZ", gmtime_r(&start, &tm) ?: &tm);
	strftime(to, sizeof(to), "%FT%TZ", gmtime_r(&end, &tm) ?: &tm);
	snprintf(expiring, sizeof(expiring), "its TLS certificate is valid until %s", to);
	snprintf(invalid, sizeof(invalid),
		 "its TLS certificate chain is valid only from %s to %s", from, to);
	problem_set(PROBLEM_CERTIFICATE_EXPIRING,
		    end < now + EXPIRY_WARNING_S ? expiring : NULL);
	problem_set(PROBLEM_CERTIFICATE_INVALID, now < start || now > end ? invalid : NULL);
}

bool certificate_reload(struct tls *tls)
{
	char why[TLS_WHY_MAX], details[TLS_WHY_MAX + 64];

	if (tls_reload(tls, why) == 0) {
		problem_set(PROBLEM_CERTIFICATE_RELOAD_FAILED, NULL);
		return true;
	}
	log_error("cannot reload the TLS certificate; the old certificate stays in use",
		  "why=\"%s\"", why);
	snprintf(details, sizeof(details), "cannot reload its TLS certificate: %s", why);
	problem_set(PROBLEM_CERTIFICATE_RELOAD_FAILED, details);
	return false;
}
