# shellcheck shell=bash
# The kinds of tests: one function run_KIND each. What a kind is for: tests/README.md.

# build_dev need_build|build_ahead|make_build: with gcc, all that no other build of gcc has for its tests
build_dev() {
	"$1" unit-gcc dev gcc {gateway,storage,metadb,tests/{unit,bench,scale,interpose}}/all
}

run_lint() {
	local counts
	if is_wanted unit; then
		build_dev build_ahead # the checks use one processor
	fi
	counts=$(/usr/bin/python3 -B "$root/tests/lint/run.py" --counts-to /dev/fd/3 3>&1 >&2) 2>&1
	# shellcheck disable=SC2086 # two numbers
	count ${counts:-0 1}
}

run_unit() {
	build_dev need_build && run_ctest unit-gcc '^unit_'
	check "everything builds with clang" make_build unit-clang check clang-14 &&
		check "clang-tidy finds nothing" "$root/tests/runner/tidy" unit-clang
}

run_db() {
	need_build unit-gcc dev gcc || return
	run_ctest unit-gcc '^db_' "$root/tests/db/with_postgres"
}

# The tests of the kind db on PostgreSQL that Debian does not have yet, and once with names in the order of another
# language.
run_postgres() {
	local version
	need_build unit-gcc dev gcc || return
	for version in 16 17 18; do
		check "PostgreSQL $version is there" "$root/tests/runner/get_postgres" "$version" &&
			run_db_on "$version" ''
	done
	run_db_on "$version" tr-TR
}

# run_db_on VERSION LANGUAGE
run_db_on() {
	echo "db tests on PostgreSQL $1${2:+ with ICU, $2}"
	PACKHOUSE_TEST_POSTGRES_PROGRAMS=$root/build/postgres/$1/bin PACKHOUSE_TEST_POSTGRES_ICU=$2 \
		run_ctest unit-gcc '^db_' "$root/tests/db/with_postgres"
}

# What tests of a release need of it; it also has those of the kinds unit and db, which run elsewhere.
build_release() {
	need_build release release gcc {gateway,storage,metadb,tests/interpose,tests/net}/all
}

run_cluster() {
	local newer
	"$root/tests/runner/get_postgres" 18 & # one test goes to it from Debian's, and is skipped without it
	newer=$!
	build_release || return
	wait $newer
	build_for_later
	begin_clusters cluster
	run_ctest release '^net_' # they wait most of the time
	await_files cluster
}

# Real clusters of a build that has failpoints (proto/async/failpoint.h), which a release has not.
run_faults() {
	build_dev need_build || return
	begin_clusters faults
	await_files faults
}

run_clients() {
	build_release || return
	begin_clusters clients
	await_files clients
}

# Renders the Helm chart, and makes all files of a release.
run_chart() {
	local version
	for version in 3.19.0 4.2.0; do # those that test_chart.py wants; without them it skips what it cannot do
		"$root/tests/runner/get_helm" "$version"
	done
	"$root/tests/runner/get_npm" schemas
	"$root/tests/runner/get_promtool"
	run_folder chart
	check "a release" "$root/tests/chart/check_release"
}

# The chart on the cluster of KUBECONFIG, and on no other: without that file kubectl would ask a port of this machine.
run_kubernetes() {
	check "KUBECONFIG names a file" test -s "${KUBECONFIG-}" &&
		check "kubectl reaches its cluster" kubectl cluster-info &&
		check "helm is installed" helm version && run_folder kubernetes
}

# run_folder NAME: pytest for tests/NAME, which start no cluster of their own
run_folder() {
	local report=$root/build/reports/$1.xml counts
	/usr/bin/python3 -B -m pytest --noconftest -p no:cacheprovider -q -rs --color=no --junitxml="$report" \
		-o junit_family=xunit2 "$root/tests/$1"
	counts=$(/usr/bin/python3 -B "$root/tests/runner/junit_counts.py" "$report")
	# shellcheck disable=SC2086 # two numbers
	count ${counts:-0 1}
}

# What the kind asan is going to run is not run twice, unless it asserts more of a release.
queue_cluster() {
	local others=()
	! is_wanted asan || others=(-m 'not asan or release')
	queue_files cluster cluster all --build-dir "$root/build/release" "${others[@]}"
}

queue_faults() {
	build_dev make_build >/dev/null && queue_files faults faults all --build-dir "$root/build/unit-gcc"
}

queue_clients() {
	# without them their tests fail, the others go on
	"$root/tests/runner/get_npm" octokit web &
	queue_files clients clients all --build-dir "$root/build/release"
}

# begin_clusters KIND: begins the files of this kind, and beside them those of the others like it that are to run;
# nothing when they were begun beside an earlier one
begin_clusters() {
	local kind
	[ -z "${files[$1]-}" ] || return 0
	for kind in cluster faults clients; do
		if is_wanted "$kind" && [ -z "${files[$kind]-}" ]; then
			"queue_$kind"
		fi
	done
	begin_pool
}

# Begins what the last kinds need, built while tests of clusters wait.
build_for_later() {
	if is_wanted fuzz; then
		build_fuzz build_ahead
	fi
	if is_wanted asan; then
		build_asan build_ahead
	fi
	if is_wanted fresh; then
		(setsid "$root/tests/fresh/run" --prepare >/dev/null 2>&1 </dev/null &)
	fi
}

# build_fuzz need_build|build_ahead
build_fuzz() {
	"$1" fuzz fuzz clang-14 tests/fuzz/all
}

build_asan() {
	"$1" asan asan gcc {gateway,storage,metadb,tests/unit,tests/db}/all
}

is_wanted() {
	case " ${kinds[*]} " in *" $1 "*) return 0 ;; esac
	return 1
}

# Each target for some seconds, beginning with its corpus, as many at once as there are processors; a crash leaves
# its input in build/fuzz/. The steps are the same each time, unless somebody says how long: then they are random.
run_fuzz() {
	local target seconds=${PACKHOUSE_FUZZ_SECONDS:-8} targets
	build_fuzz need_build || return
	mapfile -t targets < <(find "$root/build/fuzz" -name 'fuzz_*' -type f -perm -u+x | sort)
	rm -f "$root"/build/fuzz/*.passed
	for target in "${targets[@]}"; do
		while (($(jobs -rp | wc -l) >= $(nproc))); do
			sleep 0.2
		done
		echo "fuzzing ${target##*/fuzz_} for $seconds s"
		fuzz_one "$target" "${target##*/fuzz_}" "$seconds" &
	done
	wait
	for target in "${targets[@]}"; do
		check "fuzz ${target##*/fuzz_}" test -e "$root/build/fuzz/${target##*/fuzz_}.passed"
	done
}

# fuzz_one TARGET NAME SECONDS: leaves build/fuzz/NAME.passed, or shows the end of the log
fuzz_one() {
	local target=$1 name=$2 seconds=$3 corpus=$root/build/fuzz/corpus/$2 first=() seed=1
	[ -z "${PACKHOUSE_FUZZ_SECONDS-}" ] || seed=0 # a new one each time
	mkdir -p "$corpus"
	if [ -d "$root/tests/fuzz/corpus/$name" ]; then
		first=("$root/tests/fuzz/corpus/$name")
	fi
	"$target" -seed=$seed -max_total_time="$seconds" -timeout=300 -rss_limit_mb=2048 -verbosity=0 \
		-artifact_prefix="$root/build/fuzz/$name-" "$corpus" "${first[@]}" \
		2>"$root/build/fuzz/$name.log" </dev/null || {
		tail -n 40 "$root/build/fuzz/$name.log"
		return
	}
	touch "$root/build/fuzz/$name.passed"
}

# The tests of the kinds unit and db, and a part of the cluster tests, with programs that watch their own memory.
run_asan() {
	export ASAN_OPTIONS=abort_on_error=0:detect_stack_use_after_return=0
	export UBSAN_OPTIONS=print_stacktrace=1
	build_asan need_build || return
	queue_files asan cluster asan --build-dir "$root/build/asan"
	begin_pool
	# The kind unit has run them in full; watched, each operation takes eight times as long.
	PACKHOUSE_MODEL_OPERATIONS=5000 PACKHOUSE_CRASH_STATES=500 run_ctest asan '^unit_'
	run_ctest asan '^db_' "$root/tests/db/with_postgres"
	await_files asan
	unset ASAN_OPTIONS UBSAN_OPTIONS
}

run_fresh() {
	local counts
	counts=$("$root/tests/fresh/run" 3>&1 >&2) 2>&1
	# shellcheck disable=SC2086 # two numbers
	count ${counts:-0 1}
}

run_bench() {
	need_build release release gcc &&
		check bench "$root/tests/bench/run" --no-build --no-install --build-dir "$root/build/release"
}

# soak:NAME runs tests/soak/NAME, which may take hours.
run_soak() {
	need_build release release gcc && check "$1" "$root/tests/soak/$1"
}

list_soaks() {
	local file
	for file in "$root"/tests/soak/*; do
		if [ -x "$file" ] && [ -f "$file" ]; then
			printf 'soak:%s ' "${file##*/}"
		fi
	done
}
