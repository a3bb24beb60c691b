"""`glocal ui`, and headless Chromium looking at it: what the console's test and its benchmark share."""

import contextlib
import os
import pathlib
import shutil
from collections.abc import Iterator
from typing import Any

from selenium.webdriver import Chrome, ChromeOptions
from selenium.webdriver.chrome.service import Service

from testbed.lab import Lab
from testbed.waiting import Failure, eventually

LAPTOP = {"width": 1366, "height": 768, "deviceScaleFactor": 1, "mobile": False}
# The browser is to ask no host but the console.
FLAGS = ("--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
         "--disable-component-update", "--disable-sync", "--no-proxy-server")


@contextlib.contextmanager
def console(lab: Lab, *options: object) -> Iterator[str]:
    """Yields the address that `glocal ui` prints."""
    with lab.start("ui", *options, stderr=None) as program:
        yield program.line()


class Page:
    """One tab. Elements are named by CSS selectors, and looked up anew each time, as the page redraws itself."""

    def __init__(self, driver: Any) -> None:
        self.driver = driver
        self.origin = ""

    def enter(self, address: str) -> None:
        self.origin = address.partition("/#")[0]
        self.driver.get(address)

    def open(self, path: str) -> None:
        self.driver.get(self.origin + path)

    def texts(self, selector: str) -> list[str]:
        return list(self.driver.execute_script("return [...document.querySelectorAll(arguments[0])].map(e => e.textContent)", selector))

    def shows(self, selector: str, text: str = "") -> bool:
        return any(text in each for each in self.texts(selector))

    def see(self, selector: str, text: str = "", timeout_s: float = 20) -> None:
        try:
            eventually(lambda: self.shows(selector, text), f"the page has {selector} with '{text}'", timeout_s)
        except Failure as failure:
            raise Failure(f"{failure}; it says: {self.texts('body')[0][:2000]}") from None

    def click(self, selector: str, text: str = "") -> None:
        """Waits for the first such element that has the text."""
        script = """const found = [...document.querySelectorAll(arguments[0])].find(e => e.textContent.includes(arguments[1]));
                    found?.click();
                    return Boolean(found);"""
        self.see(selector, text)
        eventually(lambda: bool(self.driver.execute_script(script, selector, text)), f"the page has {selector} with '{text}'")

    def type(self, selector: str, keys: str) -> None:
        eventually(lambda: self.shows(selector), f"the page has {selector}")
        self.driver.find_element("css selector", selector).send_keys(keys)

    def resize(self, width: int = LAPTOP["width"], height: int = LAPTOP["height"]) -> None:
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", LAPTOP | {"width": width, "height": height})

    def save(self, file: pathlib.Path) -> None:
        self.driver.save_screenshot(str(file))

    def shoot(self, name: str) -> None:
        """With GLOCAL_SCREENSHOTS=DIR, saves the page there in both themes."""
        if directory := os.environ.get("GLOCAL_SCREENSHOTS"):
            for _ in range(2):
                theme = self.driver.execute_script("return document.documentElement.dataset.theme")
                self.save(pathlib.Path(directory, f"{name}-{theme}.png"))
                self.click("button.theme")


@contextlib.contextmanager
def browser() -> Iterator[Page]:
    options: Any = ChromeOptions()
    options.binary_location = shutil.which("chromium")
    # Chromium's own sandbox refuses root.
    for flag in (*FLAGS, *(["--no-sandbox"] if os.geteuid() == 0 else [])):
        options.add_argument(flag)
    driver: Any = Chrome(service=Service(shutil.which("chromedriver") or "chromedriver"), options=options)
    try:
        driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", LAPTOP)
        yield Page(driver)
    finally:
        driver.quit()
