import type { Command } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import { loadSpawn } from '#base/shell/spawn.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { serveBoard } from '../../board/main.ts';
import { EXIT, Interrupts, reportError } from '../exit.ts';
import { type PlaceOptions, parseInteger, readGiven, withPlace } from '../options.ts';
import { printLine, printResult } from '../reach.ts';
import { contextOf } from '../run-context.ts';
import { claimantName } from '../task-requests.ts';

interface BoardOptions extends PlaceOptions {
  readonly run?: string;
  readonly host: string;
  readonly port: number;
  readonly open: boolean;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
}

/** Serves a page that shows the tasks and runs of the project. */
export function defineBoard(command: Command): void {
  withPlace(
    command
      .option('--run <run>', 'run to show by default: its id, or the start of it')
      .option('--port <port>', 'port to listen on; 0 selects a free port', parseInteger(0, 65_535), 0)
      .option('--no-open', 'print the link without opening a browser')
      .option('--host <host>', 'address to listen on; serving other machines requires a certificate', '127.0.0.1')
      .option('--tls-cert <file>', 'TLS certificate file (PEM)')
      .option('--tls-key <file>', 'TLS private key file (PEM)')
      .addHelpText(
        'after',
        '\nRuns until Ctrl-C, which stops neither the swarm nor any run. Anyone with the\nlink can modify the swarm and start runs.',
      ),
    'raft-manager board',
    'raft-manager board --port 4000 --no-open',
  ).action(executeBoard);
}

async function executeBoard(options: BoardOptions): Promise<void> {
  const board = await serveBoard({
    context: contextOf(openProject({ dir: options.dir }), options),
    run: options.run,
    by: claimantName(undefined),
    host: options.host,
    port: options.port,
    tls: tlsOf(options),
    onTrouble(error) {
      reportError(error);
      // The board goes on.
      process.exitCode = EXIT.ok;
    },
  });
  const interrupts = new Interrupts();
  try {
    const { link } = board;
    printResult(options, { link }, `the board is available at ${link}`);
    if (options.open && !options.json) await openInBrowser(board.openingLink);
    await interrupts.first;
  } finally {
    interrupts.close();
    await board.close();
  }
}

function tlsOf({ tlsCert, tlsKey }: BoardOptions) {
  if (tlsCert === undefined && tlsKey === undefined) return undefined;
  if (tlsCert === undefined || tlsKey === undefined) {
    throw new SwarmError('BAD_INPUT', '--tls-cert and --tls-key must be used together');
  }
  return { cert: readGiven(tlsCert, 'certificate'), key: readGiven(tlsKey, 'private key') };
}

const OPENERS: Partial<Record<NodeJS.Platform, readonly string[]>> = {
  darwin: ['open'],
  win32: ['cmd', '/c', 'start', ''],
};

/** The link is printed already, so a machine without a browser loses nothing. */
async function openInBrowser(link: string): Promise<void> {
  const { BROWSER, DISPLAY, WAYLAND_DISPLAY } = process.env;
  // There xdg-open would start a browser for terminals.
  if (process.platform === 'linux' && (BROWSER ?? DISPLAY ?? WAYLAND_DISPLAY) === undefined) return;
  const command = [...(OPENERS[process.platform] ?? ['xdg-open']), link];
  const spawn = await loadSpawn();
  const spawned = spawn(command, { cwd: '/', environment: process.env, stdio: ['ignore', 'ignore', 'ignore'] });
  if (spawned.kind === 'failed') printLine('failed to open a browser; open the link manually');
  else spawned.child.unref();
}
