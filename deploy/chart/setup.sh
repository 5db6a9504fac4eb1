# setup KIND NAME: creates the Secret NAME-KIND unless it exists. KIND is database, cluster, encryption or admin.
# setup database-pod NAME: deletes the PostgreSQL pod if it is outdated.
# shellcheck shell=sh
set -eu

account=/var/run/secrets/kubernetes.io/serviceaccount
api=https://kubernetes.default.svc
namespace=namespaces/$(cat $account/namespace)
url=$api/api/v1/$namespace/secrets
secret=$2-$1

# request ARGUMENT...: sets answer and status. Keeps the token out of the arguments, which are visible on the node.
request() {
	answer=$(curl -sS -m 30 --cacert $account/ca.crt -H @/dev/fd/3 -w ' %{http_code}' "$@" 3<<-HEADER
		Authorization: Bearer $(cat $account/token)
	HEADER
	)
	status=${answer##* }
}

fail() {
	echo "cannot $1; the Kubernetes API returned: $answer" >&2
	exit 1
}

# secret_exists SECRET
secret_exists() {
	request "$url/$1"
	case $status in
	200) ;;
	404) return 1 ;;
	*) fail "read the Secret $1" ;;
	esac
}

# create_secret KEY VALUE...: keeps a Secret that another job has created meanwhile
create_secret() {
	data=
	while [ $# -gt 0 ]; do
		data="$data${data:+, }\"$1\": \"$2\""
		shift 2
	done
	request -H 'Content-Type: application/json' --data-binary @- "$url" <<-JSON
		{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "$secret",
		"labels": {"app.kubernetes.io/name": "packhouse"}}, "stringData": {$data}}
	JSON
	case $status in
	201) echo "created the Secret $secret" ;;
	409) echo "the Secret $secret already exists" ;;
	*) fail "create the Secret $secret" ;;
	esac
}

# field NAME: the first string with this name in the last response
field() { printf %s "$answer" | grep -o "\"$1\": *\"[^\"]*" | sed 's/.*"//; q'; }

random_word() { head -c 24 /dev/urandom | od -An -v -tx1 | tr -d ' \n'; }

case $1 in
database)
	password=$(random_word)
	create_secret password "$password" url "postgresql://packhouse:$password@$secret:5432/packhouse"
	;;
database-pod)
	# A StatefulSet does not replace a pod that is not ready, so a rollback would leave a broken one in place.
	request "$api/apis/apps/v1/$namespace/statefulsets/$2-database"
	revision=$(field updateRevision)
	pod=$api/api/v1/$namespace/pods/$2-database-0
	request "$pod"
	if [ -n "$revision" ] && [ "$status" = 200 ] && [ "$(field controller-revision-hash)" != "$revision" ]; then
		request -X DELETE --json "{\"preconditions\": {\"uid\": \"$(field uid)\"}}" "$pod"
		echo "deleting the outdated pod $2-database-0: status $status"
	fi
	;;
cluster)
	public=$(packhouse-metadb key --cluster.key_file=/tmp/keeper.key)
	create_secret keeper.key "$(tr '\n' ' ' </tmp/keeper.key)" keeper_keys "$public" token "$(random_word)"
	;;
encryption)
	create_secret keys "$(head -c 32 /dev/urandom | od -An -v -tx1 | tr -d ' \n')"
	;;
admin)
	if secret_exists "$secret"; then
		echo "the Secret $secret already exists"
		exit
	fi
	packhouse-metadb migrate --wait 10m
	# An interrupted run continues with the same token.
	[ -s /tmp/token ] || packhouse-metadb admin-token --new >/tmp/token
	packhouse-metadb admin-token --login site-admin --file /tmp/token
	create_secret login site-admin token "$(cat /tmp/token)"
	;;
esac
