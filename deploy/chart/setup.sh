# setup KIND NAME: creates the Secret NAME-KIND unless it exists. KIND is database, cluster, encryption or admin.
# setup database-pod NAME: deletes the PostgreSQL pod if it is outdated.
# shellcheck shell=sh
set -eu

account=/var/run/secrets/kubernetes.io/serviceaccount
api=https://kubernetes.default.svc
namespace=namespaces/$(cat $account/namespace)
url=$api/api/v1/$namespace/secrets
secret=$2-$1

# ask ARGUMENT...: sets answer and status. No token among the arguments, which everybody on the node may read.
ask() {
	answer=$(curl -sS -m 30 --cacert $account/ca.crt -H @/dev/fd/3 -w ' %{http_code}' "$@" 3<<-HEADER
		Authorization: Bearer $(cat $account/token)
	HEADER
	)
	status=${answer##* }
}

refuse() {
	echo "cannot $1; the Kubernetes API returned: $answer" >&2
	exit 1
}

# is_there SECRET
is_there() {
	ask "$url/$1"
	case $status in
	200) ;;
	404) return 1 ;;
	*) refuse "read the Secret $1" ;;
	esac
}

# make KEY VALUE...: somebody else may have been faster, and theirs counts
make() {
	data=
	while [ $# -gt 0 ]; do
		data="$data${data:+, }\"$1\": \"$2\""
		shift 2
	done
	ask -H 'Content-Type: application/json' --data-binary @- "$url" <<-JSON
		{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "$secret",
		"labels": {"app.kubernetes.io/name": "packhouse"}}, "stringData": {$data}}
	JSON
	case $status in
	201) echo "created the Secret $secret" ;;
	409) echo "the Secret $secret already exists" ;;
	*) refuse "create the Secret $secret" ;;
	esac
}

# field NAME: the first string with this name in the last response
field() { printf %s "$answer" | grep -o "\"$1\": *\"[^\"]*" | sed 's/.*"//; q'; }

random_word() { head -c 24 /dev/urandom | od -An -v -tx1 | tr -d ' \n'; }

case $1 in
database)
	password=$(random_word)
	make password "$password" url "postgresql://packhouse:$password@$secret:5432/packhouse"
	;;
database-pod)
	# A StatefulSet does not replace a pod that is not ready, so a rollback would leave a broken one in place.
	ask "$api/apis/apps/v1/$namespace/statefulsets/$2-database"
	revision=$(field updateRevision)
	pod=$api/api/v1/$namespace/pods/$2-database-0
	ask "$pod"
	if [ -n "$revision" ] && [ "$status" = 200 ] && [ "$(field controller-revision-hash)" != "$revision" ]; then
		ask -X DELETE --json "{\"preconditions\": {\"uid\": \"$(field uid)\"}}" "$pod"
		echo "deleting the outdated pod $2-database-0: status $status"
	fi
	;;
cluster)
	public=$(packhouse-metadb key --cluster.key_file=/tmp/keeper.key)
	make keeper.key "$(tr '\n' ' ' </tmp/keeper.key)" keeper_keys "$public" token "$(random_word)"
	;;
encryption)
	make keys "$(head -c 32 /dev/urandom | od -An -v -tx1 | tr -d ' \n')"
	;;
admin)
	if is_there "$secret"; then
		echo "the Secret $secret already exists"
		exit
	fi
	packhouse-metadb migrate --wait 10m
	# Who is interrupted begins again with the same token.
	[ -s /tmp/token ] || packhouse-metadb admin-token --new >/tmp/token
	packhouse-metadb admin-token --login site-admin --file /tmp/token
	make login site-admin token "$(cat /tmp/token)"
	;;
esac
