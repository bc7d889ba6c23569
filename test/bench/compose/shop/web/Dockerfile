FROM berth.test/system:1
COPY code /code
