#!/usr/bin/env bash
# `bash test/checker.sh NAME` prints the path of a program that tests need. Where it is missing, it is installed for the tests alone,
# into node_modules: the programs of Kubernetes, SeaweedFS, OpenTofu and actionlint from conda-forge, by micromamba, nginx and promtool from Debian's packages,
# other runtimes and Keyv 6 from their makers' npm packages, and a generator of clients from PyPI. Ends with another code than 0 if that fails.
set -euo pipefail
name=$1
command -v "$name" && exit 0
tools=$(dirname "$(dirname "$(realpath "${BASH_SOURCE[0]}")")")/node_modules/.cache/checkers
if [[ ! -x $tools/$name ]]; then
  mkdir -p "$tools"
  work=$(mktemp -d "$tools/XXXXXX")
  trap 'rm -rf "$work"' EXIT
  cd "$work"
  from_conda() { timeout 600 micromamba create -y -q -p "$work/usr" -c conda-forge "$1" >&2; }
  from_debian() {
    timeout 600 apt-get download -qq "$1" >&2 || { timeout 600 apt-get update -qq && timeout 600 apt-get download -qq "$1"; } >&2
    dpkg -x "$1"_*.deb .
  }
  # The package with the program for this machine is an optional dependency of the one with its name.
  from_npm() {
    timeout 600 npm install --prefix "$work" --ignore-scripts --no-audit --include=optional --loglevel=error "$name@$1" >&2
    mkdir -p usr/bin && mv "$(find node_modules/@* -type f -name "$name" ! -path '*musl*' | sort | head -1)" usr/bin/
  }
  # A folder whose index.mjs exports the package. The checkout has another version of it.
  library_from_npm() {
    mkdir -p "usr/bin/$name"
    timeout 600 npm install --prefix "$work/usr/bin/$name" --ignore-scripts --no-audit --loglevel=error "$1@$2" >&2
    echo "export * from \"$1\";" >"usr/bin/$name/index.mjs"
  }
  # A virtual environment cannot be moved. The link to its program is made last, so it shows that the environment is complete.
  from_pypi() {
    python3 -m venv --clear --without-pip "$tools/$name.venv"
    timeout 600 python3 -m pip --python "$tools/$name.venv/bin/python" install -q "$name==$1" >&2
    mkdir -p usr/bin && ln -s "$tools/$name.venv/bin/$name" usr/bin/
  }
  case "$name" in
    bun) from_npm 1.5.0 ;;
    deno) from_npm 2.9.10 ;;
    workerd) from_npm 1.20270101.1 ;;
    keyv6) library_from_npm keyv 6.3.0 ;;
    openapi-python-client) from_pypi 0.29.1 ;;
    helm) from_conda kubernetes-helm ;;
    kubectl) from_conda kubernetes-client ;;
    kube-apiserver) from_conda kubernetes-server ;;
    etcd | actionlint) from_conda "$name" ;;
    weed) from_conda seaweedfs ;;
    tofu) from_conda opentofu ;;
    terraform-provider-aws) from_conda "$name" && mkdir -p usr/bin && mv usr/plugins "usr/bin/$name" ;;
    promtool) from_debian prometheus ;;
    nginx) from_debian nginx ;;
  esac
  # Another test file may have installed the same folder meanwhile.
  mv usr/*bin/"$name" "$tools/" || [[ -x $tools/$name ]]
fi
realpath "$tools/$name"
