/**
 * Shell scripts that get completions from `vivarium complete`. Each function returns the script for one
 * shell. The parameter `vivarium` is the command that the script runs, already quoted for the shell.
 */
export const scripts: Readonly<Record<string, (vivarium: string, names: readonly string[]) => string>> = {
  bash: (vivarium, names) => `# Completion for bash. To use it, add this line to ~/.bashrc:
#   eval "$(${vivarium} completion bash)"
_vivarium() {
  local IFS=$'\\n' line=\${COMP_LINE:0:COMP_POINT}
  COMPREPLY=($(${vivarium} complete bash "$line" 2>/dev/null))
  if [ "\${COMPREPLY[0]}" = :file ]; then
    COMPREPLY=($(compgen -f -- "\${COMP_WORDS[COMP_CWORD]}"))
  elif [ "\${#COMPREPLY[@]}" = 1 ] && [ "\${COMPREPLY[0]: -1}" != / ]; then
    COMPREPLY[0]="\${COMPREPLY[0]} "
  fi
}
complete -o nospace -o filenames -F _vivarium ${names.join(' ')}
`,
  zsh: (vivarium, names) => `#compdef ${names.join(' ')}
# Completion for zsh. To use it, add this line to ~/.zshrc, after compinit:
#   eval "$(${vivarium} completion zsh)"
_vivarium() {
  local -a found
  found=("\${(@f)$(${vivarium} complete zsh "\${(j: :)words[1,CURRENT]}" 2>/dev/null)}")
  if [[ $found[1] == :file ]]; then _files; else compadd -- $found; fi
}
compdef _vivarium ${names.join(' ')}
`,
  fish: (vivarium, names) => `# Completion for fish. To use it:
#   ${vivarium} completion fish > ~/.config/fish/completions/vivarium.fish
function __vivarium
  set -l found (${vivarium} complete fish (commandline -cp) 2>/dev/null)
  if test "$found[1]" = :file
    __fish_complete_path (commandline -ct)
  else
    printf '%s\\n' $found
  end
end
${names.map(name => `complete -c ${name} -f -a '(__vivarium)'`).join('\n')}
`,
}
