"""Installs Debian's MediaWiki with SQLite in a temporary folder, and serves it with PHP's own web server."""

import os

from harness import apt, free_port, run

HOME = "/usr/share/mediawiki"
SETTINGS = """
wfLoadExtensions(['TextExtracts', 'PageImages']);
$wgEnableUploads = true;
$wgUploadDirectory = '{folder}/images';
$wgUploadPath = '/images';
$wgHashedUploadDirectory = false;
$wgCacheDirectory = '{folder}/cache';
$wgPingback = false;
"""


class Wiki:
    def __init__(self, test):
        apt("mediawiki", "php-cli", "php-sqlite3", "php-gd")
        self.folder, port = test.folder / "wiki", free_port()
        (self.folder / "images").mkdir(parents=True)
        self.url = f"http://127.0.0.1:{port}"
        self.api = f"{self.url}/api.php"
        settings = self.folder / "LocalSettings.php"
        self.env = {**os.environ, "MW_CONFIG_FILE": str(settings)}
        options = ["--dbtype=sqlite", f"--dbpath={self.folder}", f"--confpath={self.folder}", "--scriptpath="]
        self.script("install", *options, f"--server={self.url}", "--pass=only-for-this-test", "Test", "Admin")
        settings.write_text(settings.read_text() + SETTINGS.format(folder=self.folder))
        test.start(["php", "-S", f"127.0.0.1:{port}", "-t", HOME], port=port, env=self.env)

    def script(self, name, *arguments, **options):
        run(["php", f"{HOME}/maintenance/{name}.php", *arguments], env=self.env, **options)

    def write(self, title, text):
        self.script("edit", title, input=text)

    def upload(self, files):
        folder = self.folder / "uploads"
        folder.mkdir()
        for name, content in files.items():
            (folder / name).write_bytes(content)
        self.script("importImages", folder, "--comment=A happy cat or another picture.")
