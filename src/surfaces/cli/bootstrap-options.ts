/** The flags of `BootstrapOptions`, which `run` and `up` share. */
import { InvalidArgumentError, Option } from 'commander';
import { DEFAULT_INSTANCES, MAX_LOCAL_INSTANCES } from '#base/limits/local.ts';
import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import { BOOTSTRAP_DEFAULTS } from '#swarm/hosting/bootstrap.ts';
import { compactOption } from './compact-etcd.ts';
import {
  budgetOptions,
  collect,
  engineOption,
  executorOptions,
  parseExecutor,
  parseInteger,
  parseTime,
  parseTimeOrOff,
} from './options.ts';

export function bootstrapOptions(): Option[] {
  return [
    new Option(
      '--agents <n>',
      `number of instances; 3 tolerate one failure, 5 tolerate two (default: ${DEFAULT_INSTANCES})`,
    ).argParser(parseInteger(1, MAX_LOCAL_INSTANCES)),
    new Option(
      '--agent-file <file>',
      'agent file; repeatable (default: your trusted raft-manager, or coder for worktrees; else the built-in one)',
    ).argParser(collect),
    ...executorOptions(),
    new Option(
      '--worker <executor=n>',
      'start n instances with this executor, instead of --agents and --executor; repeatable',
    ).argParser(parseWorkers),
    ...budgetOptions(),
    engineOption(),
    compactOption(),
    new Option('--host <address>', 'address to listen on for members on other machines (default: loopback only)'),
    new Option(
      '--advertise <host[:port]>',
      'address to advertise to other members, for NAT or containers; instances use consecutive ports from this one',
    ),
    new Option('--port <port>', 'first of the consecutive ports to listen on; 0 selects free ports')
      .argParser(parseInteger(0, 65_535))
      .default(BOOTSTRAP_DEFAULTS.port),
    new Option('--lease <time>', 'how long an unresponsive worker keeps its task')
      .argParser(parseTime)
      .default(BOOTSTRAP_DEFAULTS.lease, '5m'),
    new Option(
      '--verify-every <time>',
      'interval between consistency checks of the instances, or "off" (default: 1m)',
    ).argParser(parseTimeOrOff),
    new Option('--require-hooks', 'fail if the hooks of the agent files are not allowed to run'),
  ];
}

/** `codex=2` appends two instances to those of earlier `--worker` options. */
function parseWorkers(text: string, earlier: readonly ExecutorName[] | undefined): readonly ExecutorName[] {
  const [, name = '', count = ''] = /^(.+)=(\d+)$/s.exec(text) ?? [];
  if (name === '') throw new InvalidArgumentError('expected EXECUTOR=COUNT, such as codex=2');
  const executor = parseExecutor(name);
  return [...(earlier ?? []), ...Array.from({ length: parseInteger(1, MAX_LOCAL_INSTANCES)(count) }, () => executor)];
}
