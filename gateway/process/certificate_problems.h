/* Reports the problems of the TLS certificate that this process serves. */
#pragma once

#include "gateway/net/tls.h"

/* Sets or clears the problems of a certificate that is invalid or expires soon. */
void certificate_report_validity(const struct tls *tls);

/* Calls tls_reload(), and reports a failure in the log and as a problem. */
bool certificate_reload(struct tls *tls);
