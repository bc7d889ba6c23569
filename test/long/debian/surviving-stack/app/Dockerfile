FROM berth.test/survival-base:1
COPY app.py /
