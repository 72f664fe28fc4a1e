#!/usr/bin/env bash
# Installs the programs that the tier `more` needs, where they are missing.
set -euo pipefail

# Each program with its Debian packages. The console's tests need a browser. Others delay and fail a node's system calls with strace, give
# it a disk of its own with unshare and a network with ip and nsenter, and tie it to the test's life with setpriv. The HTTP guide has a program in Go.
# The test of the container image unpacks Debian with mmdebstrap, and takes a library of Node.js from this machine.
declare -A packages=(
  [chromium-headless-shell]="chromium-headless-shell fonts-liberation"
  [strace]=strace [unshare]=util-linux [nsenter]=util-linux [setpriv]=util-linux
  [ip]=iproute2 [curl]=curl [jq]=jq [dash]=dash [go]=golang-go [git]=git [flock]=util-linux
  [mmdebstrap]="mmdebstrap debian-archive-keyring gpg libatomic1"
)
missing=()
for program in "${!packages[@]}"; do
  command -v "$program" >/dev/null || read -ra missing <<<"${missing[*]} ${packages[$program]}"
done
python3 -c 'import boto3' 2>/dev/null || /usr/bin/python3 -c 'import boto3' 2>/dev/null || missing+=(python3-boto3)
# The Python client's tools are installed into a virtual environment.
python3 -c 'import ensurepip' 2>/dev/null || /usr/bin/python3 -c 'import ensurepip' 2>/dev/null || missing+=(python3-venv)
((${#missing[@]} > 0)) || exit 0

if ! command -v apt-get >/dev/null; then
  echo "The tests need Linux with these packages, and there is no apt-get to install them: ${missing[*]}" >&2
  exit 1
fi
as_root=()
((EUID == 0)) || as_root=(sudo)
"${as_root[@]}" apt-get update -qq
"${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
