"""Runs an example of docs/orms.md in threads, until standard input ends. Arguments: the database's URL, threads, orders."""
import itertools
import json
import os
import random
import sys
import threading

from sqlalchemy import BigInteger, create_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column


class Base(DeclarativeBase):
    pass


class Order(Base):
    __tablename__ = "orders"

    id: Mapped[int] = mapped_column(BigInteger, primary_key=True)
    state: Mapped[str]


# EXAMPLE


def write(writer: int) -> None:
    for n in itertools.count():
        if stop.is_set():
            return
        with Session(engine) as session:
            set_state(session, random.randrange(orders), f'{writer} {n} "C:\\new" Zoë')


def fail(failure: threading.ExceptHookArgs) -> None:
    threading.__excepthook__(failure)
    os._exit(1)


threading.excepthook = fail
writers, orders = int(sys.argv[2]), int(sys.argv[3])
engine = create_engine(sys.argv[1], pool_size=writers)
stop = threading.Event()
for writer in range(writers):
    threading.Thread(target=write, args=[writer]).start()
sys.stdin.read()
stop.set()
