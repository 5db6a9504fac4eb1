/* The routes of gateway/request/route_table.h, as the dispatcher searches them. */
#include "gateway/dispatch/dispatch.h"
#include "gateway/request/handlers.h"
#include "gateway/request/route.h"

/* clang-format off */
const struct route route_table[] = {
#define ROUTE(method, pattern, access, serve, ...) \
	{METHOD_##method, pattern, ACCESS_##access, .handler = serve, __VA_ARGS__},
#include "gateway/request/route_table.h"
	{},
};

const struct route route_fallback[] = {{METHOD_GET, "/{name}/", ACCESS_PAGE, web_reference_get, 0}, {}};
/* clang-format on */
