// Logs each line of standard input to dated files, to which current.log leads: loggers.js pino-roll|winston FOLDER
const fs = require('node:fs')
const path = require('node:path')
const readline = require('node:readline')
const { setTimeout } = require('node:timers/promises')

const [name, folder] = process.argv.slice(2)

async function pinoRoll() {
  const stream = await require('pino-roll')({
    file: path.join(folder, 'app'), extension: '.log', size: '12k', frequency: 'daily', dateFormat: 'yyyy-MM-dd', symlink: true,
  })
  return (line) => stream.write(line + '\n')
}

function winston() {
  const { createLogger, format } = require('winston')
  const DailyRotateFile = require('winston-daily-rotate-file')
  const transport = new DailyRotateFile({
    dirname: folder, filename: 'app-%DATE%.log', maxSize: '12k', zippedArchive: true, createSymlink: true,
  })
  const logger = createLogger({ format: format.printf((entry) => entry.message), transports: [transport] })

  // winston begins the next file, and compresses the last one, without waiting for its own writes. A burst could thus fill the files in
  // any order, or be missing from an archive.
  return async (line) => {
    logger.info(line)
    while (!endsWith(path.join(folder, 'current.log'), line + '\n')) {
      await setTimeout(1)
    }
  }
}

function endsWith(file, text) {
  return fs.existsSync(file) && fs.readFileSync(file, 'utf8').endsWith(text)
}

async function main() {
  const log = await (name === 'winston' ? winston() : pinoRoll())
  for await (const line of readline.createInterface({ input: process.stdin })) {
    await log(line)
  }
}

main()
