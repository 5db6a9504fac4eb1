# Follows setup.sh in the container that creates the Secret NAME-scanner. It is a separate file so that the setup job of
# a release without scanners does not contain it.
# shellcheck shell=sh disable=SC2154 # setup.sh sets `secret`
if secret_exists "$secret"; then
	echo "the Secret $secret already exists"
	exit
fi
packhouse-metadb migrate --wait 10m
token=$(packhouse-metadb scanner-token --name kubernetes)
create_secret token "$token"
