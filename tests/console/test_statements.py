"""The list of SQL statements, and their cancellation."""

import re
from concurrent.futures import ThreadPoolExecutor

import psycopg
import pytest
from playwright.sync_api import expect

from locators import column, dialog, heading, link, rows, visit
from office import submit
from ports import free_port

ENDLESS = "SELECT count(*) FROM range(1000000000000000)\nWHERE range < 0 -- <img src=x><b>bold</b>"


def test_a_statement_is_shown_as_text_and_cancelled(page, make_server):
    port = free_port()
    server = make_server({"strom.postgres.listen": f"127.0.0.1:{port}", "strom.http.writes": "true"})
    visit(page, server)
    link(page, "Statements").click()
    expect(heading(page, "No statement is running")).to_be_visible()
    cancel = page.get_by_role("button", name=re.compile(r"^Cancel statement \d+$"))
    login = {"host": "127.0.0.1", "port": port, "dbname": "fluss", "user": "ada", "gssencmode": "disable"}
    with ThreadPoolExecutor() as pool, psycopg.connect(**login, autocommit=True) as connection:
        running = pool.submit(connection.execute, ENDLESS)
        try:
            expect(rows(page, "Statements")).to_contain_text([re.compile(rf"^adaActive.*localhost:{server.port}127\.0\.0\.1:")])
            assert column(page, "Statements", 6).inner_text() == ENDLESS
            cancel.click()
            expect(dialog(page)).to_contain_text("<b>bold</b>")
            submit(page, f"Cancelled statement {connection.info.backend_pid}")
            assert running.exception(60).sqlstate == "57014"
        finally:
            connection.cancel()
        expect(heading(page, "No statement is running")).to_be_visible()

        page.get_by_label("Show idle sessions").click()
        expect(column(page, "Statements", 2)).to_have_text(["Idle"])
        cancel.click()
        submit(page, "nothing was cancelled")
        cancel.click()
        dialog(page).get_by_label("Also close the connection").check()
        submit(page, "Ended session")
        expect(heading(page, "No statement is running")).to_be_visible()
        with pytest.raises(psycopg.OperationalError):
            connection.execute("SELECT 1")
