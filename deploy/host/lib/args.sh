# shellcheck shell=bash disable=SC2034 # the scripts read the results
# The argument parser of all commands. A command's synopsis defines its arguments:
#
#   backup DIR [--disks] [--keep DAYS] [--scope SCOPE]…
#
# Upper-case words are operands and values, [ ] marks what is optional and … what may be repeated.

declare -A flag=() # options by name: the value, or "yes" for a switch; a repeatable option has one line per value
options_given=()   # the same in command-line order, as --NAME=VALUE or --NAME
words=()           # the operands
usage_line=
operand_hint= # follows the error for an unexpected operand

# usage_error MESSAGE…: exits with a usage error
usage_error() {
	[[ $usage_line != *'[OPTION]'* ]] || usage_line+=' (--help lists the options)'
	die "$*; usage: $usage_line"
}

# looks_like_option WORD: "-", "-5" and "- some text" do not. proto/settings/args.c has the same rule.
looks_like_option() {
	[[ $1 = -- || $1 =~ ^--?[[:alpha:]][^[:blank:]=]*(=|$) ]]
}

# check_argument LABEL METAVAR: checks `value`. A path gets a form that no other program reads as an option.
check_argument() {
	[[ -n $value || $2 != @(DIR|FILE|ORG|USERNAME) ]] || usage_error "$1 needs a value"
	[[ $value != -?* || $2 != @(DIR|FILE|FROM|INVITATION) ]] || value=./$value
}

# take_option SYNOPSIS OPTION [NEXT-WORD]: sets `taken` to the number of words that it used
take_option() {
	local option=${2%%=*} value=${2#*=} name metavar repeats
	name=${option#--}
	taken=1
	[[ $option =~ ^--[a-z][a-z-]*$ && " $1 " =~ [[\ ]$option(\ ([A-Z][A-Z=:]*))?(\]…|\]|\ ) ]] ||
		usage_error "unknown option $option"
	metavar=${BASH_REMATCH[2]} repeats=${BASH_REMATCH[3]}
	if [ -z "$metavar" ]; then
		[ "$2" = "$option" ] || usage_error "$option takes no value"
		flag[$name]=yes
		options_given+=("$option")
		return
	fi
	if [ "$2" = "$option" ]; then
		[ $# -ge 3 ] || usage_error "$option needs a value"
		! looks_like_option "$3" ||
			usage_error "$option needs a value (write $option=VALUE if the value starts with a dash)"
		value=$3 taken=2
	fi
	check_argument "$option" "$metavar"
	options_given+=("$option=$value")
	[ "$repeats" != ']…' ] || value=${flag[$name]+${flag[$name]}$'\n'}$value
	flag[$name]=$value
}

# check_operands: compares `words` and `flag` with what `usage_line` requires and allows
check_operands() {
	local rest=$usage_line metavars=() metavar value i most
	while [[ $rest =~ \[(--[^]]*|OPTION)\](…)? ]]; do
		rest=${rest/"${BASH_REMATCH[0]}"/}
	done
	while [[ $rest =~ \ --([a-z-]+)\ [A-Z]+ ]]; do
		[ -n "${flag[${BASH_REMATCH[1]}]-}" ] || usage_error "--${BASH_REMATCH[1]} is missing"
		rest=${rest/"${BASH_REMATCH[0]}"/}
	done
	read -ra metavars <<<"${rest#"${rest%%[[:upper:][]*}"}"
	most=${#metavars[@]}
	[[ ${metavars[${#words[@]}]-} != [[:upper:]]* ]] || usage_error "${metavars[${#words[@]}]%…} is missing"
	if [[ $rest = *…* ]]; then
		((${#words[@]} <= 99)) || usage_error "too many arguments: the maximum is 99"
	elif ((${#words[@]} > most)); then
		usage_error "unexpected argument ${words[most]}$operand_hint"
	fi
	for i in "${!words[@]}"; do
		value=${words[i]} metavar=${metavars[i < most ? i : most - 1]}
		[ -n "$value" ] || usage_error "an argument is empty" # such as a variable that a script did not set
		check_argument "$metavar" "${metavar//[^[:upper:]]/}"
		words[i]=$value
	done
}

# parse_arguments HELP-FUNCTION SYNOPSIS MORE-OPTIONS ARGUMENT…: sets `flag`, `options_given` and `words`, or exits.
# MORE-OPTIONS are written as in a synopsis, and are left out of error messages. "--" ends the options.
parse_arguments() {
	local print_help=$1 known="$2 $3 [--help]" taken
	usage_line=$2 flag=() options_given=() words=()
	shift 3
	while [ $# -gt 0 ] && [ "$1" != -- ]; do
		taken=1
		case $1 in
		-h) flag[help]=yes ;;
		-?*) take_option "$known" "${@:1:2}" ;;
		*) words+=("$1") ;;
		esac
		shift $taken
	done
	words+=("${@:2}")
	if [ -n "${flag[help]-}" ]; then
		"$print_help"
		exit
	fi
	check_operands
}

# print_synopsis: the help of a command that has no other
print_synopsis() {
	echo "usage: $usage_line"
}

# confirm WARNING: asks before an irreversible change, unless --yes was given
confirm() {
	local answer=
	[ -z "${flag[yes]-}" ] || return 0
	[ -t 0 ] || die "$1 Confirm with --yes"
	read -rp "$1 Type yes to continue: " answer
	[ "$answer" = yes ] || die "canceled; nothing was changed"
}
