import type { Command } from 'commander';
import { type EffectiveConfig, effectiveConfig, type Setting } from '../../runs/config/effective.ts';
import { PROJECT_FILE_NAME } from '../../task-file/project-keys.ts';
import { printable, warn } from '../exit.ts';
import { jsonOption, type PlaceOptions } from '../options.ts';
import { valueText } from '../project-trust.ts';
import { printResult } from '../reach.ts';

const HELP = `
A value comes from the first of: the task, a flag, the task file,
${PROJECT_FILE_NAME}, detection. Only "plan" detects setup and verify.

Examples:
  raft-manager config
  raft-manager config plan.yaml --json`;

/** Shows the settings of the project. */
export function defineConfig(command: Command): void {
  command
    .argument('[file]', 'also apply the top level of this task file')
    .addOption(jsonOption())
    .addHelpText('after', HELP)
    .action(showConfig);
}

async function showConfig(file: string | undefined, options: PlaceOptions): Promise<void> {
  const config = await effectiveConfig({ cwd: process.cwd(), environment: process.env }, file);
  printResult(options, config, () => configLines(config, file).map((line) => printable(line)));
  for (const warning of config.warnings) warn(printable(warning));
}

/** Not a table, which would shorten the commands. */
function configLines({ projectFile, settings }: EffectiveConfig, taskFile = ''): readonly string[] {
  const labels: Readonly<Record<Setting['source'], string>> = {
    'task-file': taskFile,
    'project-file': PROJECT_FILE_NAME,
    detected: 'detected',
    default: 'default',
  };
  const keyWidth = Math.max(...settings.map(({ key }) => key.length));
  const sourceWidth = Math.max(...settings.map(({ source }) => labels[source].length));
  const settingLine = ({ detail, key, source, value }: Setting): string => {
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
