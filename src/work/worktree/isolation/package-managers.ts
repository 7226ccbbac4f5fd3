/** Makes package managers copy files from their caches. An edit of a linked file would reach every checkout. */
import { join } from 'node:path';
import { shellWord } from '#base/values/shell-word.ts';
import type { Environment } from '#definitions/hooks/environment.ts';
import { installedPath, readSettings } from '../../sandbox/paths.ts';
import { replaceFile } from '../shared-state/store.ts';

/** Whether Bun and uv clone files, as on macOS. Elsewhere they cannot be told to do so without falling back to links. */
const CAN_CLONE = process.platform === 'darwin';

/** How to start the package managers for which a variable of the whole task would not do. */
const COMMANDS = {
  // Agent clients that are built with Bun read this variable too.
  ...(CAN_CLONE ? {} : { bun: `export BUN_OPTIONS="--backend=copyfile\${BUN_OPTIONS:+ $BUN_OPTIONS}"; exec bun` }),
  // Up to version 10, pnpm-workspace.yaml takes precedence over variables, and commands such as `view` must come first.
  pnpm: `case $1 in -*|i|install*|it|add|up|update|upgrade|rm|remove|uninstall|dedupe|fetch|prune|patch-*)
  set -- --config.package-import-method=clone-or-copy --config.enable-global-virtual-store=false "$@" ;;
esac
exec pnpm`,
};

/** Writes wrappers of the installed package managers below `parent`, and returns their entries for `PATH`. */
export function installCopyingWrappers(parent: string, environment: Environment): readonly string[] {
  const installed = Object.entries(COMMANDS).filter(([name]) => installedPath(name, environment) !== undefined);
  return installed.map(([name, command]) => {
    const directory = join(parent, name);
    const script = `#!/bin/sh
entry=${shellWord(`${directory}:`)}
case $PATH in *"$entry"*) PATH=\${PATH%%"$entry"*}\${PATH#*"$entry"} ;; esac
${command} "$@"
`;
    replaceFile(join(directory, name), script, { mode: 0o700 });
    return directory;
  });
}

/**
 * The variables that make package managers copy files instead of linking them. `directories` are where the project or
 * the user may have settings.
 */
export function copyingVariables(directories: readonly string[]): Record<string, string> {
  const hasYarnLinks = directories.some((one) => readSettings(join(one, '.yarnrc.yml'))?.includes('hardlinks-global'));
  return {
    BUN_INSTALL_GLOBAL_STORE: '0',
    UV_LINK_MODE: CAN_CLONE ? 'clone' : 'copy',
    pnpm_config_package_import_method: 'clone-or-copy',
    pnpm_config_enable_global_virtual_store: 'false',
    pnpm_config_virtual_store_type: 'project',
    // Yarn 2 rejects the setting.
    ...(hasYarnLinks ? { YARN_NM_MODE: 'hardlinks-local' } : {}),
  };
}
