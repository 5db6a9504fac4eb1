# shellcheck shell=bash
# Completion of `packhouse` in bash.

# COMP_WORDS splits NAME:TAG at the colon, so this reads the line itself. Bash replaces only the part after the colon.
_packhouse() {
	local line=${COMP_LINE:0:COMP_POINT} words typed kept='' candidate
	read -ra words <<<"$line"
	[[ $line != *[[:space:]] ]] || words+=('')
	typed=${words[${#words[@]} - 1]} COMPREPLY=() # the bash of macOS has no negative subscripts
	[[ $typed != *:* || ${COMP_WORDBREAKS-:} != *:* ]] || kept=${typed%:*}:
	while IFS= read -r candidate; do
		[[ $candidate != "$typed"* ]] || COMPREPLY+=("${candidate#"$kept"}")
	done < <(packhouse complete "${words[@]:1}" 2>/dev/null)
}
complete -o default -F _packhouse packhouse
