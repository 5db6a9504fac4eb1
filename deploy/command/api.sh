# shellcheck shell=bash disable=SC2154,SC2034 # the variables belong to the other files of the command
# `packhouse api`: sends one request to the REST API and prints the response.

api() {
	local path=${1#/} body=${flag[data]-} method
	path=${path#api/v3/}
	as_token=${PACKHOUSE_TOKEN-}
	[[ $as_token != *[^[:graph:]]* ]] || die "PACKHOUSE_TOKEN contains white space or control characters"
	[[ $path != *[^[:graph:]]* && $path != http*://* ]] ||
		usage_error "PATH must be a percent-encoded path below /api/v3/, such as user/packages"
	if [ -n "${flag[input]-}" ]; then
		[ -z "${flag[data]+given}" ] || usage_error "--data and --input cannot be combined"
		body=@${flag[input]}
		[ "$body" != @- ] || body=@/dev/fd/4
		[[ -r ${body#@} && ! -d ${body#@} ]] || die "cannot read the file ${flag[input]}"
	fi
	method=${flag[method]-${body:+POST}}
	method=${method:-GET}
	[[ ${method^^} = @(GET|POST|PUT|PATCH|DELETE) ]] ||
		usage_error "--method must be GET, POST, PUT, PATCH or DELETE"
	[[ -z ${flag[paginate]-} || ${method^^} = GET ]] || usage_error "--paginate works only with GET"
	while [ -n "$path" ]; do
		api_request "${method^^}" "$path" "$body"
		[ -z "$answer" ] || printable <<<"${answer%$'\n'}"
		path=${flag[paginate]:+$next_page}
	done
} 4<&0
