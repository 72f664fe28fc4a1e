#!/usr/bin/env bash
# Prints the folder with python, pip, pytest, ruff, mypy and lint-imports for the Python client's tests. Where they are missing, they are installed
# from PyPI into a virtual environment in node_modules. KVORUM_TEST_PYTHON names the interpreter to use instead of python3.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
pins=clients/python/requirements-dev.txt
python=${KVORUM_TEST_PYTHON:-python3}
[[ -n ${KVORUM_TEST_PYTHON:-} ]] || python3 -c 'import ensurepip' 2>/dev/null || python=/usr/bin/python3
venv=$PWD/node_modules/.cache/python-$("$python" -c 'import platform; print(platform.python_version())')
mkdir -p node_modules/.cache

# Several test files call this at once.
exec 9>"$venv.lock"
flock 9
# The copy of the pins is made last, so it shows that the environment is complete.
if ! cmp -s "$pins" "$venv/pins.txt" || [[ ! -x $venv/bin/python ]]; then
  "$python" -m venv --clear "$venv" >&2
  timeout 600 "$venv/bin/python" -m pip install --quiet --no-compile --disable-pip-version-check -r "$pins" >&2
  cp "$pins" "$venv/pins.txt"
fi
echo "$venv/bin"
