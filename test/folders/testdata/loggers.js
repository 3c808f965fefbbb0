// Logs each line of standard input to dated files, to which current.log leads: loggers.js pino-roll|winston FOLDER
const path = require('node:path')
const readline = require('node:readline')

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
  return (line) => logger.info(line)
}

async function main() {
  const log = await (name === 'winston' ? winston() : pinoRoll())
  for await (const line of readline.createInterface({ input: process.stdin })) {
    log(line)
  }
}

main()
