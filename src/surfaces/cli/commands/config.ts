import type { Command } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import { PROJECT_FILE_NAME } from '#definitions/task-file/project-keys.ts';
import { type ConfigValue, type EffectiveConfig, effectiveConfig } from '#runs/config/effective.ts';
import { printable, warn } from '../exit.ts';
import { jsonOption, type PlaceOptions, parseExecutor } from '../options.ts';
import type { InitFlags } from '../plan/project-init.ts';
import { valueText } from '../project-trust.ts';
import { printResult } from '../reach.ts';

const HELP = `
A value comes from the first of: the task, a flag, the task file,
${PROJECT_FILE_NAME}, detection. Only "plan" detects setup and verify.

--init detects the project's commands, has a read-only planner propose the rest,
and tries them in a clean checkout once you confirm them. The exit code is 0
only if they pass. An existing file is never overwritten. --yes tries it if it
has only the detected commands, or after "raft-manager trust ${PROJECT_FILE_NAME}".

Examples:
  raft-manager config --init
  raft-manager config --init --setup "npm ci" --verify "npm run check"
  raft-manager config
  raft-manager config plan.yaml --json`;

/** Shows the settings of the project, or creates its file. */
export function defineConfig(command: Command): void {
  command
    .argument('[file]', 'also apply the top level of this task file')
    .option('--init', `find and try the checks of the project, and write ${PROJECT_FILE_NAME}`)
    .option('--setup <command>', 'with --init: command that prepares each worktree; "" for none')
    .option('--verify <command>', 'with --init: command that must pass before work is merged')
    .option(
      '--executor <executor>',
      'with --init: executor of the planner (default: the installed client)',
      parseExecutor,
    )
    .option('--yes', 'with --init: accept the given and detected commands, and use no planner')
    .addOption(jsonOption())
    .addHelpText('after', HELP)
    .action(async (file: string | undefined, flags: InitFlags & { readonly init?: true }) => {
      if (flags.init) {
        if (file !== undefined) throw new SwarmError('BAD_INPUT', `--init writes ${PROJECT_FILE_NAME}; omit the file`);
        return (await import('../plan/project-init.ts')).initCommand(flags);
      }
      const unused = ['setup', 'verify', 'executor', 'yes'].find((name) => name in flags);
      if (unused !== undefined) throw new SwarmError('BAD_INPUT', `--${unused} needs --init`);
      return showConfig(file, flags);
    });
}

async function showConfig(file: string | undefined, options: PlaceOptions): Promise<void> {
  const config = await effectiveConfig({ cwd: process.cwd(), environment: process.env }, file);
  printResult(options, config, () => configLines(config, file).map((line) => printable(line)));
  for (const warning of config.warnings) warn(warning);
}

/** Not a table, which would shorten the commands. */
function configLines({ projectFile, settings }: EffectiveConfig, taskFile = ''): readonly string[] {
  const labels: Readonly<Record<ConfigValue['source'], string>> = {
    'task-file': taskFile,
    'project-file': PROJECT_FILE_NAME,
    detected: 'detected',
    default: 'default',
  };
  const keyWidth = Math.max(...settings.map(({ key }) => key.length));
  const sourceWidth = Math.max(...settings.map(({ source }) => labels[source].length));
  const settingLine = ({ detail, key, source, value }: ConfigValue): string => {
    const text = valueText(value ?? (source === 'default' ? detail : null) ?? 'none');
    const evidence = source === 'detected' ? `  (${key === 'executor' ? '' : 'for "plan": '}${detail})` : '';
    return `${key.padEnd(keyWidth)}  ${labels[source].padEnd(sourceWidth)}  ${text}${evidence}`;
  };
  const heading =
    projectFile === null
      ? `no ${PROJECT_FILE_NAME}; to create it, run: raft-manager config --init`
      : `${projectFile.path} (${projectFile.trust === 'allowed' ? 'allowed' : 'not allowed, so no run starts'})`;
  const bySource = Object.keys(labels).flatMap((name) => settings.filter(({ source }) => source === name));
  return [heading, '', ...bySource.map(settingLine)];
}
