#!/usr/bin/env bash
# Every check, cheapest first, until one fails: `bash test/run.sh short` (npm test) or `long` (npm run test:long: the full counts). `more` (npm run
# test:more) has the seeds, the scenarios, the general path and the outside tests for which `npm test` has no time; CI runs them after the others.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export PATH="$PWD/node_modules/.bin:$PATH"

more=(access backup backup-pause buckets certificates cli client/adapters client/client client/endings client/updates clocks consistent-faults console/conflicts
  console/pages counting damage data-folder dynamodb/backup dynamodb/libraries dynamodb/once examples expiry explain faults flush growing
  import-export kill member-down merging network one-writer operations packages/one-file packages/release processes repair sloppy storage/power
  rolling telemetry transactions upgrade/change-records upgrade/migration upgrade/promises upgrade/ring-change upgrade/stored-data upgrade/upgrade
  value-history walk)
# CI has no time for these. Run them after a change of what they test.
long_only=(addresses alerts backup-choice bench chart cluster-backup founding guide-kubernetes guide-operators import kubernetes 'long/*' manifests
  memory packages/packages proxy rollout simulation storage/faults)
mode=${1:-}
case "$mode" in
  short)
    unset KVORUM_TEST_LONG
    sim=(--seeds 5 --first 201)
    ;;
  more)
    unset KVORUM_TEST_LONG
    sim=(--seeds 35)
    ;;
  long)
    export KVORUM_TEST_LONG=1
    sim=(--minutes 30)
    ;;
  *)
    echo "usage: test/run.sh short|more|long" >&2
    exit 2
    ;;
esac

times=()
scratch=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null; rm -rf "$scratch"' EXIT

# ended NAME STATUS SECONDS COMMAND…: writes down how long a step took; ends the run when it failed.
ended() {
  local name=$1 status=$2 seconds=$3
  shift 3
  times+=("$(printf '%-10s %4d s' "$name" "$seconds")")
  ((status == 0)) && return
  printf '%s\n' "${times[@]}"
  # Once more at the end, because that is what a CI shows first.
  sed 's/\x1b\[[0-9;]*m//g' "$scratch/$name" | grep -A 9 '^ FAIL ' | grep . | head -n 20
  echo "FAILED: the step '$name' (${*:1:4}) ended with $status" >&2
  exit 1
}

# step NAME COMMAND…
step() {
  local name=$1 begun=$SECONDS
  shift
  echo "── $name: $*"
  "$@" 2>&1 | tee "$scratch/$name"
  ended "$name" "$?" "$((SECONDS - begun))" "$@"
}

# beside NAME COMMAND…: begins a step that leaves the machine as it was, beside others of its kind; see `all_ended`.
names=() commands=() jobs=()
beside() {
  local name=$1
  shift
  {
    "$@" >"$scratch/$name" 2>&1
    status=$?
    echo "$SECONDS" >"$scratch/$name.ended"
    exit "$status"
  } &
  names+=("$name") commands+=("$*") jobs+=("$!")
}

# Waits for the steps that were begun beside each other, and shows what each said, one after the other.
all_ended() {
  local begun=$1 i status
  for i in "${!jobs[@]}"; do
    wait "${jobs[i]}"
    status=$?
    echo "── ${names[i]}: ${commands[i]}"
    cat "$scratch/${names[i]}"
    ended "${names[i]}" "$status" "$(($(<"$scratch/${names[i]}.ended") - begun))" "${commands[i]}"
  done
  names=() commands=() jobs=()
}

# The seeds only compute, and have no deadline. So they get the time in which the other tests wait.
begin_seeds() {
  begun=$SECONDS
  beside sim nice -n 19 npm run --silent sim -- "${sim[@]}"
}

# Only the tests on real processes need them, so they are installed beside the first steps.
bash test/programs.sh >"$scratch/programs" 2>&1 &
installing=$!
programs_are_there() {
  local begun=$SECONDS
  wait "$installing" || { cat "$scratch/programs"; false; }
  ended programs "$?" "$((SECONDS - begun))" test/programs.sh
}
# All tests run on what was built, which takes a third less time than the sources (vitest.config.ts).
step build npm run --silent build
export KVORUM_TEST_BUILT=1
if [[ $mode == more ]]; then
  begin_seeds
  step scenarios vitest run --project general-path --project simulations
  programs_are_there
  files=("${more[@]/#/test/}")
  step outside vitest run --project outside "${files[@]/%/.test.ts}"
else
  begun=$SECONDS
  beside types tsc -p tsconfig.types.json
  beside lint oxlint --type-aware --deny-warnings
  beside structure node test/structure.mjs
  beside format oxfmt --check .
  beside size size-limit
  all_ended "$begun"
  [[ $mode == long ]] || begin_seeds
  step unit vitest run --project unit
  [[ $mode == short ]] || step scenarios vitest run --project general-path --project simulations
  programs_are_there
  without=()
  [[ $mode == long ]] || for file in "${more[@]}" "${long_only[@]}"; do without+=("--exclude=test/$file.test.ts"); done
  step outside vitest run --project outside "${without[@]}"
fi
all_ended "$begun"

[[ $mode != long ]] || step sim npm run --silent sim -- "${sim[@]}"
[[ $mode != long ]] || step lull npm run --silent sim -- --contending --lull
[[ $mode != long ]] || step large npm run --silent sim -- --seeds 4 --nodes 200
[[ $mode == short ]] || step secure env KVORUM_TEST_SECURE=1 vitest run --project outside test/contract-

printf '%s\n' "${times[@]}"
printf 'all passed, %d s\n' "$SECONDS"
