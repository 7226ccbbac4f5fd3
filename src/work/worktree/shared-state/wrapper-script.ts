import { shellWord } from '#base/values/shell-word.ts';
import { SANDBOX_VARIABLE } from '../../sandbox/launch.ts';

export interface WrapperPaths {
  /** The directory with `bin/git` and the files that it uses. */
  readonly folder: string;
  /** The real path of the git directory that all worktrees share. */
  readonly common: string;
  /** The git directory of the worktree. */
  readonly own: string;
}

/**
 * A POSIX shell script that stands in for `git`. It starts no other process unless the command is one that it inspects.
 *
 * Files in `folder`: `local` and `global` receive the writes of `git config`, and `sandboxed` has the settings for the file
 * sandbox. `include` and `include-sandboxed` apply `local` and `sandboxed` to one worktree. `hooks` receives the hooks of
 * installers, and `refs` lists the user's refs, stash entries and remotes as `OBJECT NAME` lines.
 */
export function wrapperScript({ common, folder, own }: WrapperPaths): string {
  const body = [PREAMBLE, CONFIG, REFS, SUBMODULE, LFS, HOOKS, DISPATCH].join('\n').replaceAll('%{', '${');
  return `#!/bin/sh\nraft_dir=${shellWord(folder)}\nraft_common=${shellWord(common)}\nraft_own=${shellWord(own)}\n${body}`;
}

// `%{` stands for the shell's `${`. Names have a prefix, because assigning to an exported variable would change it for git.

const PREAMBLE = String.raw`
# Written by raft-manager. Keeps git commands in a worktree from changing what all worktrees share.
raft_rest=$PATH: PATH=
while [ -n "$raft_rest" ]; do
  raft_word=%{raft_rest%%:*} raft_rest=%{raft_rest#*:}
  [ "$raft_word" -ef "$raft_dir/bin" ] || PATH=$PATH$raft_word:
done
PATH=%{PATH%:}

# A sandbox protects these files, so the commands in it configure a temporary copy.
if [ -n "%{${SANDBOX_VARIABLE}-}" ] && [ ! -w "$raft_dir" ]; then
  raft_word=%{TMPDIR:-/tmp}/raft-manager-git
  mkdir "$raft_word" 2>/dev/null && cp -R "$raft_dir/." "$raft_word"
  raft_dir=$raft_word
fi

# Tests that have their own home directory keep their own global configuration.
is_users_home() { [ "$HOME:%{GIT_CONFIG_GLOBAL-}" = "%{RAFT_MANAGER_GIT_HOME-}" ]; }

is_in_file_sandbox() { [ ! -w "$raft_common" ] && [ -w "$raft_own" ]; }

run() {
  if is_in_file_sandbox; then set -- -c "include.path=$raft_dir/include-sandboxed" "$@"; fi
  if [ -f "$raft_dir/global" ] && is_users_home; then export GIT_CONFIG_GLOBAL="$raft_dir/global"; fi
  if [ -f "$raft_dir/local" ]; then exec git -c "include.path=$raft_dir/include" "$@"; fi
  exec git "$@"
}

# Appends a word to $raft_words, quoted for eval.
quote() {
  raft_rest=$1 raft_words="$raft_words '"
  while :; do
    case $raft_rest in
      *\'*) raft_words="$raft_words%{raft_rest%%\'*}'\\''" raft_rest=%{raft_rest#*\'} ;;
      *) break ;;
    esac
  done
  raft_words="$raft_words$raft_rest'"
}

# Runs git with the options that came before the command.
plain() { eval "git $raft_options"' "$@"'; }

is_users_repository() {
  raft_word=$(plain rev-parse --absolute-git-dir 2>/dev/null) || return
  [ "$raft_word" -ef "$raft_common" ] || [ "%{raft_word%/*}" -ef "$raft_common/worktrees" ]
}

refuse() {
  printf 'fatal: raft-manager does not let a task %s, because all worktrees share it with the user\n' "$1" >&2
  exit 128
}`;

const CONFIG = `
config() {
  raft_words= raft_scope= raft_action= raft_count=0 raft_is_value=
  for raft_arg; do
    if [ -n "$raft_is_value" ]; then raft_is_value=
    elif [ $raft_count -gt 0 ]; then raft_count=$((raft_count + 1))
    else
      case $raft_arg in
        --local | --worktree) raft_scope=local; continue ;;
        --global) raft_scope=global; continue ;;
        --system | -f* | --file* | --blob* | -h | --help) return ;;
        -t | --type | --default | --comment | --value | --url) raft_is_value=1 ;;
        -l | --list | list) raft_action=list ;;
        --get* | get) raft_action=get ;;
        --unset* | unset | --remove-section | remove-section) raft_action=unset ;;
        --add | --replace-all | set | --rename-section | rename-section | -e | --edit | edit) raft_action=set ;;
        -*) ;;
        *) raft_count=1 ;;
      esac
    fi
    quote "$raft_arg"
  done
  if [ -z "$raft_action" ]; then
    if [ $raft_count -gt 1 ]; then raft_action=set; else raft_action=get; fi
  fi
  case $raft_action:$raft_scope in
    get: | list:) return ;;
    *:global) is_users_home || return ;;
    *) raft_scope=local; [ -z "%{GIT_CONFIG-}" ] && is_users_repository || return ;;
  esac
  raft_file=$raft_dir/$raft_scope
  case $raft_action in
    get) [ -f "$raft_file" ] && private 2>/dev/null && exit; eval "plain config $raft_given"; exit ;;
    list) eval "plain config $raft_given" || exit; [ ! -f "$raft_file" ] || private; exit ;;
    # The user's value stays, and a script that wanted it gone continues.
    unset) [ ! -f "$raft_file" ] || private 2>/dev/null; exit 0 ;;
  esac
  if [ $raft_scope = global ] && [ ! -f "$raft_file" ]; then
    if [ -n "%{GIT_CONFIG_GLOBAL-}" ]; then set -- "$GIT_CONFIG_GLOBAL"
    else set -- "%{XDG_CONFIG_HOME:-$HOME/.config}/git/config" "$HOME/.gitconfig"; fi
    for raft_arg; do git config --file "$raft_file" --add include.path "$raft_arg" || exit; done
  fi
  private
  exit
}

private() { (export GIT_CONFIG="$raft_file"; eval "plain config $raft_words"); }`;

const REFS = String.raw`
# Refuses if $1 is the full name of one of the user's refs.
protect() {
  cut -d ' ' -f 2 "$raft_dir/refs" | grep -Fqx -e "$1" && is_users_repository && refuse "change $1"
}

# $1 is the prefix of the refs. Deleting and renaming change all that are named, forcing only the first.
named_refs() {
  raft_prefix=$1 raft_action= raft_is_value=
  shift
  for raft_arg; do
    case $raft_prefix$raft_arg in
      refs/heads/-r | refs/heads/-[dD]r | refs/heads/-r[dD] | refs/heads/--remotes) return ;;
      refs/*/--delete | refs/heads/--move) raft_action=all ;;
      refs/*/--force) raft_action=%{raft_action:-first} ;;
    esac
    case $raft_prefix:$raft_arg in
      *:--* | *:-*[!a-zA-Z]*) ;;
      refs/heads/:-*[dDmM]* | refs/tags/:-d) raft_action=all ;;
      *:-*f*) raft_action=%{raft_action:-first} ;;
    esac
  done
  [ -n "$raft_action" ] || return
  for raft_arg; do
    if [ -n "$raft_is_value" ]; then raft_is_value=; continue; fi
    case $raft_prefix:$raft_arg in
      refs/tags/:-[mFu] | refs/tags/:-[af]m | refs/tags/:-[af][af]m) raft_is_value=1 ;;
      *:-*) ;;
      *) protect "$raft_prefix$raft_arg"; [ $raft_action = all ] || return ;;
    esac
  done
}

reset_branch() {
  while [ $# -gt 1 ]; do
    case $1 in -B | -C | --force-create) protect "refs/heads/$2" ;; --) return ;; esac
    shift
  done
}

update_ref() {
  for raft_arg; do
    case $raft_arg in refs/*) protect "$raft_arg"; return ;; esac
  done
}

# An entry is the task's own if it was made on the current branch, and was not there when the command started.
stash() {
  case %{1-} in apply | pop | drop | branch | clear) is_users_repository || return ;; *) return ;; esac
  raft_entry=refs/stash
  for raft_arg; do
    case $raft_arg in
      *stash@*) raft_entry=$raft_arg ;;
      *[!0-9a-f]* | '') ;;
      # A commit id names the entry that was meant, unlike a position.
      ???????*) [ "$1" != apply ] || return ;;
      *) raft_entry="stash@{$raft_arg}" ;;
    esac
  done
  raft_action=$1
  raft_branch=$(plain symbolic-ref --quiet --short HEAD) || raft_branch='(no branch)'
  if [ $raft_action = clear ]; then set -- --walk-reflogs refs/stash; else set -- -1 "$raft_entry"; fi
  plain log --no-show-signature --format='%H %s' "$@" -- 2>/dev/null | while read -r raft_word raft_rest; do
    raft_name=%{raft_rest%%:*}
    # Old releases of git record only the last component of the branch.
    case %{raft_name#*[Oo]n } in
      "$raft_branch" | "%{raft_branch##*/}") grep -Fqx "$raft_word stash" "$raft_dir/refs" || continue ;;
    esac
    refuse "use the stash entry \"$raft_rest\""
  done || exit
}

remote() {
  case %{1-} in set-url | remove | rm | rename) is_users_repository || return ;; *) return ;; esac
  shift
  for raft_arg; do
    case $raft_arg in -*) continue ;; esac
    grep -Fqx -e "- remote/$raft_arg" "$raft_dir/refs" && refuse "change the remote $raft_arg"
    return
  done
}`;

const SUBMODULE = String.raw`
# Git registers submodules in the shared configuration, and has no option to write elsewhere. So it gets a git directory
# with a copy of that file and links to the rest, and what it registers there becomes the worktree's configuration.
submodule() {
  is_users_repository || return
  case " $* " in *' deinit '*) refuse 'unregister a submodule ("git rm" removes one)' ;; esac
  raft_copy=$(mktemp -d) && raft_file=$raft_copy/config || exit
  trap 'rm -rf "$raft_copy"' EXIT
  ln -s "$raft_common"/* "$raft_copy" && rm "$raft_file" && cp "$raft_common/config" "$raft_file" || exit
  (export GIT_COMMON_DIR="$raft_copy"; eval "run $raft_options"' submodule "$@"')
  raft_status=$?
  cmp -s "$raft_common/config" "$raft_file" ||
    git config --file "$raft_file" --name-only --get-regexp '^submodule\..+\.' | while read -r raft_name; do
      git config --file "$raft_dir/local" "$raft_name" "$(git config --file "$raft_file" "$raft_name")"
    done
  exit $raft_status
}`;

const LFS = `
lfs() {
  is_users_repository || return
  # An installation would write the shared hooks and configuration, although the user's settings already apply here.
  [ "%{1-}" = install ] && plain config filter.lfs.process >/dev/null && exit
  # A pull stores the pointers in git again. The alternate also lets it copy files from the user's store.
  is_in_file_sandbox && mkdir -p "$raft_own/lfs/pointers" &&
    export GIT_OBJECT_DIRECTORY="$raft_own/lfs/pointers" GIT_ALTERNATE_OBJECT_DIRECTORIES="$raft_common/objects"
}`;

const HOOKS = `
# Installers ask where the hooks are, and get a copy of the directory. A relative core.hooksPath is not shared.
rev_parse() {
  case " $* " in *' --git-path hooks'[/\\ ]*) is_users_repository || return ;; *) return ;; esac
  raft_word=$( (eval "run $raft_options"' config --type=path core.hooksPath') ) || raft_word=$raft_common/hooks
  case $raft_word in /dev/null | [!/]* | '') return ;; esac
  if mkdir "$raft_dir/hooks" 2>/dev/null; then cp -RLp "$raft_word/." "$raft_dir/hooks" 2>/dev/null; fi
  [ -d "$raft_dir/hooks" ] && eval "run $raft_options"' -c "core.hooksPath=$raft_dir/hooks" rev-parse "$@"'
}`;

const DISPATCH = `
inspect() {
  raft_words=
  while [ $# -gt 0 ]; do
    case $1 in
      -C | -c | --git-dir | --work-tree | --namespace | --config-env | --attr-source)
        [ $# -gt 1 ] || return
        quote "$1"; quote "$2"; shift 2 ;;
      -*) quote "$1"; shift ;;
      *) break ;;
    esac
  done
  [ $# -gt 0 ] || return
  raft_options=$raft_words raft_command=$1 raft_words=
  shift
  case $raft_command in
    config) for raft_arg; do quote "$raft_arg"; done; raft_given=$raft_words; config "$@" ;;
    branch) named_refs refs/heads/ "$@" ;;
    tag) named_refs refs/tags/ "$@" ;;
    checkout | switch) reset_branch "$@" ;;
    update-ref) update_ref "$@" ;;
    rev-parse) rev_parse "$@" ;;
    lfs) lfs "$@" ;;
    stash) stash "$@" ;;
    submodule) submodule "$@" ;;
    remote) remote "$@" ;;
  esac
}

inspect "$@"
run "$@"
`;
