#!/bin/sh
# Sets up the photos app and deploys it. The arguments are the addresses at which browsers reach the nodes.
set -eu
[ $# -gt 0 ] || set -- http://localhost:8080

# Everybody may see the public records. Users see, add and delete their own, and nobody may change one.
commons call db SetRules '{
  "table": "photos",
  "read": "public == true or owner == $user",
  "create": "owner == $user",
  "delete": "owner == $user"
}' >/dev/null
commons call db ConfigureSearch '{"table": "photos", "fields": ["title", "author"]}' >/dev/null

# The pictures are protected in the same way, by the beginning of their names.
commons call image SetRules '{"rules": [
  {"prefix": "public/$user/", "read": "anybody", "write": "owner"},
  {"prefix": "private/$user/", "read": "owner", "write": "owner"}
]}' >/dev/null

# A publishable token reaches only what the rules allow, so it is safe in the page.
token=$(commons token create --publishable --scope user,db,image --description photos)

site=$(mktemp -d)
trap 'rm -r "$site"' EXIT
cp "$(dirname "$0")"/site/* "$site"
nodes=$(printf '"%s",' "$@")
printf '{"nodes": [%s], "token": "%s"}\n' "${nodes%,}" "$token" >"$site/config.json"
commons app deploy "$site" --name photos
